internal import CLeaseholdSystem

extension CurrentProcess {
    /// How many processors the process may use: those of its affinity, or fewer if a control group limits it.
    static func processorQuota() -> Double {
        min(Double(leasehold_processor_count()), ControlGroups(read: readSmallFile).processorQuota ?? .infinity)
    }

    /// How much memory the process may use, in bytes: that of the machine, or less if a control group limits it.
    /// 2⁶⁰ if the system reports neither.
    package static func memoryQuota() -> Int {
        let groups = ControlGroups(read: readSmallFile)
        // The file begins with "MemTotal: 16384 kB".
        let machine = groups.numbers(in: "/proc/meminfo").first { $0 > 0 }.map { $0 * 1_024 }
        return Int(min(machine ?? 0x1p60, groups.memoryQuota ?? .infinity))
    }

    private static func readSmallFile(_ path: String) -> [UInt8] {
        var bytes: [UInt8] = []
        _ = try? File(path, .read).read(at: 0, count: 4_096, appendingTo: &bytes)
        return bytes
    }
}

/// The limits of Linux control groups, versions 1 and 2. Each is the lowest of the process's group and its ancestors.
struct ControlGroups {
    /// Returns the content of a file, or nothing.
    let read: (String) -> [UInt8]

    /// The limit in processors. Nil if there is none.
    var processorQuota: Double? {
        limits(of: "cpu", unified: ["cpu.max"], old: ["cpu.cfs_quota_us", "cpu.cfs_period_us"])
            .compactMap { $0.count == 2 && $0[0] > 0 && $0[1] > 0 ? $0[0] / $0[1] : nil }.min()
    }

    /// The limit in bytes. Nil if there is none.
    var memoryQuota: Double? {
        limits(of: "memory", unified: ["memory.max"], old: ["memory.limit_in_bytes"]).joined().filter { $0 > 0 }.min()
    }

    /// The words of a file as numbers, with −1 for other words.
    func numbers(in path: String) -> [Double] {
        read(path).split { $0 <= UInt8(ascii: " ") }.map { Double(String(decoding: $0, as: UTF8.self)) ?? -1 }
    }

    /// For each group of the process, the numbers in some files of a controller.
    private func limits(of controller: String, unified: [String], old: [String]) -> [[Double]] {
        var limits: [[Double]] = []
        for line in read("/proc/self/cgroup").split(separator: UInt8(ascii: "\n")) {
            // The number of the hierarchy, its controllers, and the path of the group.
            let fields = line.split(separator: UInt8(ascii: ":"), maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3 else { continue }
            let isUnified = fields[1].isEmpty
            guard isUnified || fields[1].split(separator: UInt8(ascii: ",")).contains(ArraySlice(controller.utf8))
            else { continue }
            // In a container, the group may be mounted as the root.
            var folder = isUnified ? "/sys/fs/cgroup" : "/sys/fs/cgroup/\(controller)"
            for name in [[]] + fields[2].split(separator: UInt8(ascii: "/")) {
                if !name.isEmpty { folder += "/" + String(decoding: name, as: UTF8.self) }
                limits.append((isUnified ? unified : old).flatMap { numbers(in: "\(folder)/\($0)") })
            }
        }
        return limits
    }
}
