/// The sequential specification of one lease: at most one holder, and increasing tokens.
///
/// It knows neither log nor indices. Events that no client has observed happen when they are needed and possible: a
/// claim expires after everybody has stopped relying on it, and an operation with unknown result may or may not take
/// effect.
struct LeaseSpecification {
    /// The lease between two operations.
    struct State: Hashable {
        /// The token of the latest tenure, or zero.
        var token: UInt64 = 0
        /// Whether that tenure lasts.
        var isHeld = false
        /// Number of its value, or nil if unknown.
        var value: Int?
    }

    /// The observed effect of an operation.
    enum Action: Hashable {
        /// The lease was free and is now held with this token.
        case grant(token: UInt64, value: Int)
        /// The lease was free.
        case observedFree
        /// The lease was held with this token, and with this value if it was seen.
        case observedHeld(token: UInt64, value: Int?)
        /// The claim was renewed, so it held.
        case renewed(token: UInt64)
        /// The claim got a new value, so it held.
        case updated(token: UInt64, value: Int)
        /// The claim was ended by this operation, or possibly by another one if `isOnly` is false.
        case ended(token: UInt64, isOnly: Bool)
        /// The claim ended before or during the operation.
        case endedBefore(token: UInt64)
        /// The claim did not hold, and may never have held.
        case notHeld(token: UInt64)
    }

    /// A value that an operation with unknown result may have set.
    struct IndeterminateUpdate {
        var token: UInt64
        var value: Int
        var from: UInt64
    }

    /// Earliest unobserved end of a claim, by token.
    var earliestEnd: [UInt64: UInt64] = [:]
    /// Earliest start of a tenure whose holder was never told, by token.
    var earliestStart: [UInt64: UInt64] = [:]
    /// Values that may have been set without an answer.
    var indeterminateUpdates: [IndeterminateUpdate] = []

    /// The state after an action, or nil if the action is impossible. `now` is the latest time at which it can have
    /// taken effect.
    func step(_ action: Action, from state: State, now: UInt64) -> State? {
        switch action {
        case .grant(let token, let value):
            guard let free = released(state, now), token > free.token else { return nil }
            return State(token: token, isHeld: true, value: value)
        case .observedFree: return released(state, now)
        case .observedHeld(let token, let value):
            guard let held = held(token, state, now) else { return nil }
            guard let value, held.value != value else { return held }
            guard held.value == nil || canHaveValue(value, token, now) else { return nil }
            return State(token: token, isHeld: true, value: value)
        case .renewed(let token): return held(token, state, now)
        case .updated(let token, let value):
            guard held(token, state, now) != nil else { return nil }
            return State(token: token, isHeld: true, value: value)
        case .ended(let token, let isOnly):
            if let held = held(token, state, now) { return State(token: held.token) }
            return !isOnly && state.token >= token ? state : nil
        case .endedBefore(let token):
            if state.token < token { return held(token, state, now).map { State(token: $0.token) } }
            return notHeld(token, state, now)
        case .notHeld(let token): return notHeld(token, state, now)
        }
    }

    /// The state without a holder, if it is possible.
    private func released(_ state: State, _ now: UInt64) -> State? {
        guard state.isHeld else { return State(token: state.token) }
        guard let earliest = earliestEnd[state.token], earliest <= now else { return nil }
        return State(token: state.token)
    }

    private func notHeld(_ token: UInt64, _ state: State, _ now: UInt64) -> State? {
        state.isHeld && state.token == token ? released(state, now) : state
    }

    /// The state in which `token` holds, possibly after an unobserved grant.
    private func held(_ token: UInt64, _ state: State, _ now: UInt64) -> State? {
        if state.token == token { return state.isHeld ? state : nil }
        guard token > state.token, let earliest = earliestStart[token], earliest <= now, released(state, now) != nil
        else {
            return nil
        }
        return State(token: token, isHeld: true)
    }

    private func canHaveValue(_ value: Int, _ token: UInt64, _ now: UInt64) -> Bool {
        indeterminateUpdates.contains { $0.token == token && $0.value == value && $0.from <= now }
    }
}
