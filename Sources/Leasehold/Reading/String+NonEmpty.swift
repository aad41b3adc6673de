extension String {
    /// This text, or nil if it is empty. The cluster reports an absent text as an empty one.
    var nonEmpty: String? { isEmpty ? nil : self }
}
