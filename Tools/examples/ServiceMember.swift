import Foundation
import Leasehold

/// A member of a service. Others can find it while it is running. On SIGHUP it upgrades itself, and is unavailable
/// meanwhile.
struct ServiceMember {
    static let service = "examples/service"

    let client: LeaseClient

    func run() async throws {
        try await withThrowingTaskGroup { group in
            group.addTask { try await client.run() }
            group.addTask { try await serve() }
            group.addTask { try await showMembers() }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    private func serve() async throws {
        let upgrades = signals(SIGHUP)
        for version in 1... {
            let value = "\(ProcessInfo.processInfo.processIdentifier) version \(version)"
            try await client.register(Self.service, value: value.utf8, ttl: .seconds(2)) { _ in
                report("serves as version \(version)")
                for await _ in upgrades { break }
            }
            try Task.checkCancellation()
            report("is upgraded")
            try await Task.sleep(for: .seconds(1))
        }
    }

    /// Prints the members now, and after every change.
    private func showMembers() async throws {
        let service = try await client.get(Self.service)
        show(service.holders)
        // Without a position, the watch would miss the changes until it has reached a node.
        for try await _ in client.watch(name: Self.service, after: WatchPosition(service.readPoint)) {
            show(try await client.members(of: Self.service))
        }
    }

    private func show(_ members: [LeaseHolder]) {
        report("sees \(members.count): \(members.compactMap(\.valueString).joined(separator: ", "))")
    }
}

/// Upgrades all members of the service. Never more than one is unavailable, even if several of these programs run at
/// once.
struct Upgrade {
    let client: LeaseClient

    func run() async throws {
        let service = ServiceMember.service
        for member in try await client.members(of: service) {
            guard let process = member.valueString?.split(separator: " ").first.flatMap({ pid_t($0) }) else { continue }
            let budget = DisruptionBudget.maxUnavailable(.count(1), of: service, member: member.claimID)
            do {
                try await client.withLease(
                    "examples/upgrade-\(process)", ttl: .seconds(2), wait: .forever, budget: budget
                ) { [client] _ in
                    // Another program may have upgraded the member while this one waited.
                    guard try await client.members(of: service).contains(where: { $0.claimID == member.claimID }) else {
                        return report("finds \(process) upgraded already")
                    }
                    report("upgrades \(process)")
                    kill(process, SIGHUP)
                    func isBack() async throws -> Bool {
                        try await client.members(of: service).contains {
                            $0.label == member.label && $0.claimID != member.claimID
                        }
                    }
                    while !(try await isBack()) { try await Task.sleep(for: .milliseconds(100)) }
                }
            } catch LeaseholdError.refused(.claimUnknown) {
                report("finds \(process) upgraded already")
            }
        }
        await client.close()
    }
}

/// Returns a sequence with one element for each signal of a kind that the process receives.
func signals(_ number: Int32) -> AsyncStream<Void> {
    signal(number, SIG_IGN)
    return AsyncStream { continuation in
        // The source can be used on any thread, although its type is not declared as sendable.
        nonisolated(unsafe) let source = DispatchSource.makeSignalSource(signal: number)
        source.setEventHandler { continuation.yield() }
        continuation.onTermination = { _ in source.cancel() }
        source.activate()
    }
}
