import Foundation
import Leasehold

/// Writes one entry after the other, each after some work. The process can be paused between its check of the lease and
/// the write. The file therefore checks the token, and rejects an entry if the lease was lost.
struct LedgerWriter {
    let client: LeaseClient
    let file: FencedFile

    func run() async throws {
        for number in 1... {
            do {
                try await client.withLease("examples/ledger", ttl: .seconds(2), wait: .forever) { [file] lease in
                    try lease.check()
                    report("prepares entry \(number) with token \(lease.token)")
                    usleep(500_000)  // work that neither checks the lease nor can be cancelled
                    do {
                        try file.append(
                            "entry \(number) of \(ProcessInfo.processInfo.processIdentifier)", fencedBy: lease.token)
                        report("has written entry \(number)")
                    } catch let error as StaleTokenError { report("is rejected: \(error)") }
                }
            } catch let error as LeaseLostError {
                report("lost its lease: \(error.reason)")
            }
        }
    }
}
