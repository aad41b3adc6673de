internal import LeaseholdBase

/// Text in commands.
enum Text {
    /// The bytes as a string. Invalid UTF-8 becomes replacement characters.
    static func string(_ bytes: RawSpan) -> String {
        unsafe bytes.withUnsafeBytes { unsafe String(decoding: $0, as: UTF8.self) }
    }
}

extension RawSpan {
    /// A copy of the bytes.
    var array: [UInt8] { unsafe withUnsafeBytes { unsafe [UInt8]($0) } }
}
