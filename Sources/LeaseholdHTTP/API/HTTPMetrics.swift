package import LeaseholdBase

package struct HTTPMetrics: Sendable {
    /// Responses by status, in the order of `HTTPStatus.allCases`.
    private var responses = [UInt64](repeating: 0, count: HTTPStatus.allCases.count)
    private let version: String

    /// Creates counters.
    /// - Parameter version: The version of the program.
    package init(version: String) { self.version = version }

    package mutating func count(_ status: HTTPStatus) {
        if let index = HTTPStatus.allCases.firstIndex(of: status) { responses[index] += 1 }
    }

    package func write(to page: inout MetricsPage) {
        page.addGauge("leasehold_build_info", "The version of the binary.", 1, label: ("version", version))
        page.addCounters(
            "leasehold_http_requests_total", "Responses to HTTP requests by status.", by: "code",
            zip(HTTPStatus.allCases, responses).map { ("\($0.rawValue)", $1) })
    }
}
