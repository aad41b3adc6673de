import Leasehold

let client = try LeaseClient.fromEnvironment()
try client.closeOnTerminationSignal()  // SIGTERM cancels the work, and then releases the lease
print("waiting for the lease")
try await client.lead("workers/invoices", ttl: .seconds(15)) { lease in
    while !lease.isStopping {
        try lease.check()  // throws if the lease is lost; `lead` then waits for it again
        print("sending an invoice under token \(lease.token)")
        try await lease.sleep(for: .seconds(1))
    }
}
await client.close()
