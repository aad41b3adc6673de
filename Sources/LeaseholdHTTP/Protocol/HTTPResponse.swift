package import LeaseholdBase
internal import LeaseholdReports

package struct HTTPResponse: Sendable {
    package var status: HTTPStatus
    /// The value of `Content-Type`.
    package var mediaType: String
    package var body: [UInt8]
    /// The methods that the resource supports, for the field `Allow`.
    package var allowedMethods: [HTTPMethod] = []
    /// After how many seconds the client may try again.
    package var retryAfter: Int?
    /// What a page may load and run, for the field `Content-Security-Policy`.
    package var contentSecurityPolicy: String?

    /// Further fields of the header. Their values come from this program, never from a client.
    package var fields: [(name: String, value: String)] = []
    /// Whether the body says that the node knows no leader. The client may not have noticed yet that its leader has stepped down.
    var reportsNoLeader = false

    package static let plainText = "text/plain; charset=utf-8"

    /// Creates a response with bytes that clients have stored. A browser never shows them.
    package init(content: [UInt8]) {
        self.init("", mediaType: "application/octet-stream")
        body = content
    }

    package init(_ text: String, status: HTTPStatus = .ok, mediaType: String = plainText) {
        self.status = status
        self.mediaType = mediaType
        body = Array(text.utf8)
    }

    /// Creates a response with a JSON value on one line.
    package init(_ value: JSON, status: HTTPStatus = .ok) {
        (self.status, mediaType, body) = (status, "application/json", [])
        body.reserveCapacity(512)
        value.write(to: &body)
        body.append(UInt8(ascii: "\n"))
    }

    package init(_ error: HTTPError) {
        self.init(error.report.json, status: error.status)
        allowedMethods = error.allowedMethods
        retryAfter = error.retryDelay ?? error.status.retryDelay
    }

    /// Permits a client to send the body of its request.
    package static let continuation = Array("HTTP/1.1 100 Continue\r\n\r\n".utf8)

    /// Appends the response.
    /// - Parameters:
    ///   - hasBody: Leaves out the body if false, in response to `HEAD`.
    ///   - keepsConnection: Whether another request may follow on the connection.
    ///   - allowedOrigin: Another origin whose pages may read the response.
    package func encode(
        into bytes: inout [UInt8], hasBody: Bool = true, keepsConnection: Bool = true, allowedOrigin: String? = nil,
        time: WallTime
    ) {
        Self.encodeHead(into: &bytes, status, mediaType, allowedOrigin: allowedOrigin, time: time)
        bytes.append(text: "Content-Length: ")
        bytes.append(decimal: UInt64(body.count))
        bytes.append(text: "\r\n")
        if !allowedMethods.isEmpty {
            bytes.append(field: "Allow", allowedMethods.map(\.rawValue).joined(separator: ", "))
        }
        if let retryAfter { bytes.append(field: "Retry-After", String(retryAfter)) }
        if let contentSecurityPolicy { bytes.append(field: "Content-Security-Policy", contentSecurityPolicy) }
        for field in fields { bytes.append(field: field.name, field.value) }
        if status == .unauthorized { bytes.append(text: "WWW-Authenticate: Bearer\r\n") }
        if !keepsConnection { bytes.append(text: "Connection: close\r\n") }
        bytes.append(text: "\r\n")
        if hasBody { bytes.append(contentsOf: body) }
    }

    /// Appends the status line and the fields that all responses have.
    ///
    /// `Leasehold-API` tells a response of this server from that of a proxy. The last three keep browsers from guessing a type, from storing what a caller may read, and from telling other
    /// sites the name of a lease.
    static func encodeHead(
        into bytes: inout [UInt8], _ status: HTTPStatus, _ mediaType: String, allowedOrigin: String?, time: WallTime
    ) {
        bytes.append(text: "HTTP/1.1 ")
        bytes.append(decimal: UInt64(status.rawValue))
        bytes.append(UInt8(ascii: " "))
        bytes.append(text: status.reason)
        bytes.append(text: "\r\n")
        bytes.append(dateField: time)
        bytes.append(field: "Content-Type", mediaType)
        bytes.append(
            text: """
                Leasehold-API: 1\r
                X-Content-Type-Options: nosniff\r
                Cache-Control: no-store\r
                Referrer-Policy: no-referrer\r

                """)
        guard let allowedOrigin else { return }
        bytes.append(
            text: """
                Access-Control-Allow-Origin: \(allowedOrigin)\r
                Access-Control-Allow-Headers: Authorization, Content-Type, Last-Event-ID, Idempotency-Key, If-Match, \
                If-None-Match, Leasehold-Claim, Leasehold-Request, Leasehold-Lowest-Unanswered, Leasehold-Cluster, \
                Leasehold-Log-Time\r
                Access-Control-Allow-Methods: GET, POST, PUT, DELETE\r
                Access-Control-Expose-Headers: Retry-After, ETag, Leasehold-API, Leasehold-Cluster, Leasehold-Log-Time, \
                Leasehold-Role, Leasehold-Warning\r

                """)
    }
}

extension [UInt8] {
    /// 1970 began on a Thursday.
    private static let weekdays = ["Thu, ", "Fri, ", "Sat, ", "Sun, ", "Mon, ", "Tue, ", "Wed, "]
    private static let months = [
        " Jan ", " Feb ", " Mar ", " Apr ", " May ", " Jun ", " Jul ", " Aug ", " Sep ", " Oct ", " Nov ", " Dec ",
    ]

    fileprivate mutating func append(field name: String, _ value: String) {
        append(text: name)
        append(text: ": ")
        append(text: value)
        append(text: "\r\n")
    }

    /// Appends a line such as `Date: Tue, 22 Dec 2026 16:00:00 GMT`.
    fileprivate mutating func append(dateField time: WallTime) {
        let date = CalendarTime(time)
        append(text: "Date: ")
        append(text: Self.weekdays[Int(time.rawValue / 86_400_000_000_000 % 7)])
        append(addingCapacity: 2) { $0.append(decimal: date.day, digits: 2) }
        append(text: Self.months[date.month - 1])
        append(addingCapacity: 13) { text in
            text.append(decimal: date.year, digits: 4)
            text.append(ascii: " ")
            date.writeTimeOfDay(to: &text)
        }
        append(text: " GMT\r\n")
    }
}
