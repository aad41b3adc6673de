extension Optional {
    /// Changes the value, if there is one. In a row of a table, optional chaining would allocate instead: the compiler cannot
    /// inline a `_modify` accessor whose access ends on two paths.
    @inlinable package mutating func modify(_ change: (inout Wrapped) -> Void) {
        guard var value = take() else { return }
        change(&value)
        self = value
    }
}
