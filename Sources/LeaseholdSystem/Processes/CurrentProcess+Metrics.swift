package import LeaseholdBase

extension CurrentProcess {
    private static let memoryLimit = memoryQuota()

    /// The unit of times in `/proc`, which Linux keeps the same for all kernels.
    private static var ticksPerSecond: Double { 100 }

    /// Returns the number of open descriptors, if the system reports it.
    /// - Complexity: O(open files).
    package static func countOpenFiles() -> Int? { try? FileSystem.list("/proc/self/fd").count }

    /// Adds the standard metrics of a process. Adds nothing that the system does not report.
    package static func writeMetrics(to page: inout MetricsPage, openFiles: Int?) {
        var stat: [UInt8] = []
        _ = try? File("/proc/self/stat", .read).read(at: 0, count: 4_096, appendingTo: &stat)
        // The fields after the name, which is in parentheses. They begin with field 3 of proc_pid_stat(5).
        let fields = (stat.split(separator: UInt8(ascii: ")")).last ?? []).split(separator: UInt8(ascii: " "))
        func seconds(inField number: Int) -> Double {
            (Double(String(decoding: fields[number - 3], as: UTF8.self)) ?? 0) / ticksPerSecond
        }
        if fields.count >= 20 {
            page.addCounter(
                "process_cpu_seconds_total", "User and system CPU time.", seconds(inField: 14) + seconds(inField: 15))
            let bootedAt = (Double(SystemClocks.wall.rawValue) - Double(SystemClocks.monotonic.rawValue)) / 1e9
            page.addGauge(
                "process_start_time_seconds", "When the process started, in Unix time.",
                Int(bootedAt + seconds(inField: 22)))
        }
        page.addGauge("leasehold_memory_limit_bytes", "The memory of the container or machine.", memoryLimit)
        if let bytes = residentBytes() { page.addGauge("process_resident_memory_bytes", "Resident memory.", bytes) }
        if let openFiles { page.addGauge("process_open_fds", "Open file descriptors.", openFiles) }
    }
}
