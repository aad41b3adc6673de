import Foundation
import Leasehold
import Logging
import ServiceLifecycle

// Service groups in different orders, for `Tests/EndToEnd/clients/test_swift_server.py`.
// Each must end with status 0 after SIGTERM.

let client = try LeaseClient.fromEnvironment()

// swift-format-ignore: AllPublicDeclarationsHaveDocumentation
extension LeaseholdError: @retroactive LocalizedError { public var errorDescription: String? { description } }

/// Writes a line without buffering.
func report(_ text: String) { FileHandle.standardOutput.write(Data("\(text)\n".utf8)) }

struct Job: Service {
    func run() async throws {
        try await client.lead("cases/shutdown", ttl: .seconds(3)) { leadership in
            report("leads under token \(leadership.token), with the logger \(Logger.current.label)")
            while true {
                try leadership.check()
                try await Task.sleep(for: .milliseconds(100))
            }
        }
    }
}

struct Standby: Service {
    func run() async throws {
        report("waits")
        try await client.withLease("cases/shutdown", ttl: .seconds(3), wait: .forever) { _ in report("works") }
    }
}

struct Follower: Service {
    func run() async throws {
        for try await change in client.observe("cases/shutdown") {
            report("leader: \(change.leader?.label ?? "none")")
        }
    }
}

struct Member: Service {
    func run() async throws {
        try await client.register("cases/members", value: [1], ttl: .seconds(3)) { _ in try await gracefulShutdown() }
    }
}

let services: [any Service] =
    switch CommandLine.arguments.last {
    case "job-first": [Job(), Follower(), Member()]
    case "job-last": [Member(), Follower(), Job()]
    case "standby-first": [Standby(), Follower()]
    default: [Follower(), Standby()]
    }
let logger = Logger(label: "shutdown")
let group = ServiceGroup(
    services: [LeaseServices(services, client: client, logger: logger)], gracefulShutdownSignals: [.sigterm],
    logger: logger)
do { try await withLogger(logger) { _ in try await group.run() } } catch {
    report("the group failed: \(error.localizedDescription)")
    exit(1)
}
