import Leasehold

// The adapters for other libraries are compiled by `Tests/EndToEnd/clients/test_swift_server.py`.

struct Logger {
    let label: String
    func warning(_ message: String) {}
}

struct LeaseLogger: LeaseClient.EventHandler {
    let logger: Logger
    func handle(_ event: LeaseClient.Event) {}
}

/// Types of the reader's program that the comments use.
struct Server {
    func run() async throws {}
    func warmUp() async throws {}
}

actor Ledger {
    func write(_ row: String, fencedBy token: Lease.Token) throws -> Int { row.count }
}
