/// The methods that a request can have.
package enum HTTPMethod: String, Hashable, Sendable, CaseIterable {
    case get = "GET"
    case head = "HEAD"
    case post = "POST"
    case put = "PUT"
    case delete = "DELETE"
    case patch = "PATCH"
    case options = "OPTIONS"
    // No resource supports these two. They are known so that the response is 405 with `Allow`, not 501.
    case trace = "TRACE"
    case query = "QUERY"

    /// Whether the method never changes anything.
    package var isSafe: Bool { self == .get || self == .head || self == .options }
}
