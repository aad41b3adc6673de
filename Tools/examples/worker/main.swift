import Foundation
import Leasehold

let endpoints = ProcessInfo.processInfo.environment["LEASE_ENDPOINTS"] ?? "127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403"
let client = try LeaseClient(endpoints: endpoints.split(separator: ",").map(String.init))

// SIGTERM cancels the work, and then releases the lease.
signal(SIGTERM, SIG_IGN)
let termination = DispatchSource.makeSignalSource(signal: SIGTERM)
termination.setEventHandler { @Sendable [client] in Task { await client.stop() } }
termination.activate()

// After a loss, `lead` waits for the lease again.
try await client.lead("workers/invoices", ttl: .seconds(15)) { lease in
    while true {
        try lease.ensureHeld()  // throws if the lease is lost
        print("sending an invoice under token \(lease.token)")
        try await Task.sleep(for: .seconds(1))
    }
}
await client.stop()  // waits for the release
