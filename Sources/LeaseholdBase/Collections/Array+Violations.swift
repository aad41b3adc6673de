extension [String] {
    /// Appends the violated invariants of a component.
    ///
    /// There are none unless there is a bug. `+=` would then still prepare this array for a change, and the simulator
    /// checks all components after every turn.
    @inlinable package mutating func appendViolations(_ violations: [String]) {
        if !violations.isEmpty { self += violations }
    }
}
