import Foundation
import Leasehold

/// Small programs that use leases as services do. Each runs against `leasehold dev`, also with several instances at
/// once.
@main enum Examples {
    static let usage = """
        usage: leasehold-examples EXAMPLE

          cron FILE                 runs a job every second on one of its instances
          partitions DIRECTORY      consumes six partitions together with its other instances
          moves COUNT WORKERS       measures how fast the partitions of a group move between its workers
          service                   registers a member of a service, and upgrades it on SIGHUP
          upgrade                   upgrades all members of the service, one at a time
          ledger FILE               writes to a file that rejects writers without a valid lease
          paused-writer FILE        demonstrates that: pauses one writer, lets a second write, and resumes the first

        Set LEASEHOLD_ENDPOINTS to use another cluster than that of `leasehold dev`.
        """

    static func main() async {
        let arguments = Array(CommandLine.arguments.dropFirst())
        do {
            switch (arguments.first, arguments.dropFirst().first) {
            case ("cron", let file?): try await CronJob(client: client(), file: FencedFile(path: file)).run()
            case ("partitions", let folder?): try await PartitionConsumer(client: client(), directory: folder).run()
            case ("moves", let count?) where arguments.count == 3:
                guard let count = Int(count), let workers = Int(arguments[2]), workers > 0, workers < count else {
                    exitWithUsage()
                }
                return try await PartitionMoves(count: count) { try LeaseClient.fromEnvironment() }
                    .run(workerCount: workers)
            case ("service", nil): try await ServiceMember(client: client()).run()
            case ("upgrade", nil): return try await Upgrade(client: client()).run()
            case ("ledger", let file?): try await LedgerWriter(client: client(), file: FencedFile(path: file)).run()
            case ("paused-writer", let file?): return try PausedWriter(file: file).run()
            case ("--help", _), ("-h", _): return FileHandle.standardOutput.write(Data((usage + "\n").utf8))
            default: exitWithUsage()
            }
            report("has stopped")
        } catch LeaseholdError.notDone(.stopped) {
            report("has stopped")
        } catch {
            report("fails: \(error)")
            exit(1)
        }
    }

    private static func exitWithUsage() -> Never {
        FileHandle.standardError.write(Data((usage + "\n").utf8))
        exit(64)
    }

    /// Creates a client that releases its leases on SIGTERM and SIGINT, so that others need not wait until they expire.
    private static func client() throws -> LeaseClient {
        let client = try LeaseClient.fromEnvironment()
        try client.closeOnTerminationSignal()
        return client
    }
}

/// Writes a line with the process ID, without buffering.
func report(_ text: String) {
    FileHandle.standardOutput.write(Data("\(ProcessInfo.processInfo.processIdentifier) \(text)\n".utf8))
}
