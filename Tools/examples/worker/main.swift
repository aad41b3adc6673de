import Foundation
import Leasehold

// Stops the client on SIGTERM: its work is cancelled, and then its lease is released.
func stopOnTermination(_ client: LeaseClient) -> any DispatchSourceSignal {
    signal(SIGTERM, SIG_IGN)
    let source = DispatchSource.makeSignalSource(signal: SIGTERM)
    source.setEventHandler { Task { await client.stop() } }
    source.activate()
    return source
}

// Replace this with your work. Send the token with every write, so that the resource can refuse a former holder.
func sendNextInvoice(fencedBy token: Lease.Token) async throws {
    print("sending an invoice under token \(token)")
    try await Task.sleep(for: .seconds(1))
}

let endpoints = ProcessInfo.processInfo.environment["LEASE_ENDPOINTS"] ?? "127.0.0.1:7401"
let client = try LeaseClient(endpoints: endpoints.split(separator: ",").map(String.init))
let termination = stopOnTermination(client)

// Runs on one instance at a time, and returns when the client is stopped.
try await client.lead("workers/invoices", ttl: .seconds(15)) { lease in
    while true {
        try lease.ensureHeld()  // throws if the lease is lost
        try await sendNextInvoice(fencedBy: lease.token)
    }
}
await client.stop()  // returns when the lease has been released
