package import LeaseholdBase
package import LeaseholdReplica
package import LeaseholdSystem
package import LeaseholdWire

/// Reports work on files that hangs, whichever thread of this process does it.
package enum FileWatchdog {
    private static let detector = Monitor(HangDetector())

    /// Starts the thread that reports. Only servers need it. It does not read the environment.
    package static func start() throws(SystemError) {
        try EventLogWriter.startThread()
        _ = try SystemThread(name: "lease-watchdog") {
            while true {
                SystemClocks.sleep(.seconds(1))
                for line in detector.withLock({ $0.tick() }) { EventLogWriter().write(line) }
            }
        }
    }

    /// Runs work that takes long only if a file system hangs.
    package static func watch<Value: ~Copyable, Failure>(
        _ purpose: HangDetector.Purpose, at path: String?, _ work: () throws(Failure) -> Value
    ) throws(Failure) -> Value {
        let id = detector.withLock { $0.begin(purpose, at: path) }
        defer { detector.withLock { $0.end(id) } }
        return try work()
    }

    package static var problems: [Problem] { detector.withLock { $0.problems } }

    /// For a process without a running node: a gateway, or a node that starts.
    package static func writeMetrics(to page: inout MetricsPage) { page.addProblems(problems) }
}
