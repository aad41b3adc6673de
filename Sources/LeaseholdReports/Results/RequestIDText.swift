package import LeaseholdBase

/// Parses a request ID: 16 hexadecimal digits, a dash and a number. Returns nil if the text is invalid.
package func parseRequestID(_ text: String) -> RequestID? {
    let parts = text.split(at: "-", omittingEmptySubsequences: false)
    guard parts.count == 2, parts[0].utf8.count == 16, let instance = UInt64(parts[0], radix: 16), instance > 0,
        let sequence = UInt64(parts[1]), sequence > 0
    else { return nil }
    return RequestID(instance: ClientInstance(instance), sequence: RequestSequence(sequence))
}
