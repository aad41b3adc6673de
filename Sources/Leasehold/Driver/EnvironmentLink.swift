internal import LeaseholdBase
internal import LeaseholdSystem

/// Connects a ``ClientLoop`` to a simulated environment.
final class EnvironmentLink: Sendable {
    let environment: any ClientEnvironment
    let wakeUp: WakeUp
    /// Received bytes that the core has not consumed yet: incomplete frames.
    private let unconsumed = Monitor<[ConnectionID: [UInt8]]>([:])

    init(environment: any ClientEnvironment, wakeUp: WakeUp) {
        self.environment = environment
        self.wakeUp = wakeUp
    }

    deinit { environment.detach() }

    func close(_ connection: ConnectionID) {
        unconsumed.withLock { $0[connection] = nil }
        environment.close(connection)
    }

    /// Returns all unconsumed bytes of a connection, with the new ones at the end.
    func takeUnconsumed(of connection: ConnectionID, adding bytes: [UInt8]) -> [UInt8] {
        unconsumed.withLock { ($0.removeValue(forKey: connection) ?? []) + bytes }
    }

    func keepUnconsumed(_ rest: ArraySlice<UInt8>, of connection: ConnectionID) {
        if !rest.isEmpty { unconsumed.withLock { $0[connection] = Array(rest) } }
    }
}
