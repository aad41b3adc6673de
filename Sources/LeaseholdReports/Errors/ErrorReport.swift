package import LeaseholdBase

/// An error as commands and HTTP responses report it, with the same codes and keys.
package struct ErrorReport: Error, Sendable {
    /// The stable code for scripts.
    package let code: ErrorCode
    /// The class of the code, or the one that a newer node has sent.
    package internal(set) var errorClass: ErrorClass
    /// The message for people: a sentence without a full stop.
    package let message: String
    /// Further keys of the JSON form.
    package let details: [JSON.Member]

    package init(_ code: ErrorCode, _ message: String, details: [JSON.Member] = []) {
        self.code = code
        errorClass = code.errorClass
        self.message = message
        self.details = details
    }

    package var json: JSON {
        .object(
            [("error", .string(code.rawValue)), ("class", .string(errorClass.name)), ("message", .string(message))]
                + details)
    }
}
