internal import CLeaseholdSystem

extension CurrentProcess {
    /// How many processors the process may use: those of its affinity, or fewer if a control group limits it.
    static func processorQuota() -> Double {
        let quota = ControlGroups.processorQuota { path in
            var bytes: [UInt8] = []
            _ = try? File(path, .read).read(at: 0, count: 4_096, appendingTo: &bytes)
            return bytes
        }
        return min(Double(leasehold_processor_count()), quota ?? .infinity)
    }
}

/// The limits of Linux control groups, versions 1 and 2.
enum ControlGroups {
    /// The lowest limit of the process's group and its ancestors, in processors. Nil if there is none.
    /// - Parameter read: Returns the content of a file, or nothing.
    static func processorQuota(read: (String) -> [UInt8]) -> Double? {
        func numbers(in path: String) -> [Double] {
            read(path).split { $0 <= UInt8(ascii: " ") }.map { Double(String(decoding: $0, as: UTF8.self)) ?? -1 }
        }
        var quotas: [Double] = []
        for line in read("/proc/self/cgroup").split(separator: UInt8(ascii: "\n")) {
            // The number of the hierarchy, its controllers, and the path of the group.
            let fields = line.split(separator: UInt8(ascii: ":"), maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3 else { continue }
            let isUnified = fields[1].isEmpty
            guard isUnified || fields[1].split(separator: UInt8(ascii: ",")).contains(ArraySlice("cpu".utf8)) else {
                continue
            }
            // In a container, the group may be mounted as the root.
            var folder = isUnified ? "/sys/fs/cgroup" : "/sys/fs/cgroup/cpu"
            for name in [[]] + fields[2].split(separator: UInt8(ascii: "/")) {
                if !name.isEmpty { folder += "/" + String(decoding: name, as: UTF8.self) }
                let files = isUnified ? ["cpu.max"] : ["cpu.cfs_quota_us", "cpu.cfs_period_us"]
                let limit = files.flatMap { numbers(in: "\(folder)/\($0)") }
                if limit.count == 2, limit[0] > 0, limit[1] > 0 { quotas.append(limit[0] / limit[1]) }
            }
        }
        return quotas.min()
    }
}
