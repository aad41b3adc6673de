package import LeaseholdBase

/// An error as commands and HTTP responses report it, with the same codes and keys.
package struct ErrorReport: Error, Sendable {
    /// The stable code for scripts, in snake case.
    package let code: String
    /// The message for people: a sentence without a full stop.
    package let message: String
    /// Further keys of the JSON form.
    package let details: [JSON.Member]

    package init(_ code: String, _ message: String, details: [JSON.Member] = []) {
        self.code = code
        self.message = message
        self.details = details
    }

    package var json: JSON { .object([("error", .string(code)), ("message", .string(message))] + details) }
}
