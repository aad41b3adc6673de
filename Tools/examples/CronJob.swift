import Foundation
import Leasehold

/// A job that runs every second on one of several instances. If that instance dies, another one continues after the
/// TTL. If it ends cleanly, another one continues at once.
struct CronJob {
    let client: LeaseClient
    let file: FencedFile

    func run() async throws {
        report("waits for its turn")
        try await client.lead("examples/cron", ttl: .seconds(2)) { [file] leadership in
            report("runs the job with token \(leadership.token)")
            while !leadership.isStopping {
                try leadership.check()
                let process = ProcessInfo.processInfo.processIdentifier
                try file.append(
                    "\(leadership.token) \(process) \(Date.now.timeIntervalSince1970)", fencedBy: leadership.token)
                try await leadership.sleep(for: .seconds(1))
            }
        }
    }
}
