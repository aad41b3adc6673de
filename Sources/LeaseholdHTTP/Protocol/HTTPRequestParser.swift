internal import LeaseholdBase

/// Parses the requests of one connection while their bytes arrive.
///
/// The parser accepts only one way to write a request. If a proxy in front of it understood a request differently, an
/// attacker could hide a second request in the body of the first (request smuggling). Therefore lines must end with CR
/// LF, a body has one length, and field names contain no spaces.
///
/// ```swift
/// var parser = HTTPRequestParser()
/// let (consumed, progress) = parser.parse(input)  // remove the consumed bytes, and pass the rest again with new ones
/// ```
/// - Complexity: Each byte is read once, even if the bytes arrive one by one.
package struct HTTPRequestParser: Sendable {
    /// What to do after a call.
    package enum Progress: Sendable {
        /// Wait for more bytes.
        case needsInput
        /// The client waits before it sends the body: send ``HTTPResponse/continuation``, then continue.
        case expectsContinue
        /// The header is complete, and a body follows. Continue, perhaps after ``HTTPRequestParser/discardBody()``. Only if
        /// the parser reports headers.
        case header(HTTPRequest)
        /// Answer the request. The next call parses the next one.
        case request(HTTPRequest)
        /// Answer with this error, and close the connection: the beginning of the next request is unknown.
        case failed(HTTPError)
    }

    private enum Phase: Sendable {
        case requestLine
        case fields
        case body(remaining: Int)
        case chunkLine
        case chunk(remaining: Int)
        case chunkEnd
        case trailer
    }

    private var phase = Phase.requestLine
    private var request = HTTPRequest()
    /// How many bytes of the current line were read, from the first byte that is not consumed.
    private var scanned = 0
    private var trailerBytes = 0
    private var hasSkippedLine = false
    private let reportsHeaders: Bool
    private var owesContinuation = false
    private var discardsBody = false
    /// The length of the chunks so far, including discarded ones.
    private var chunkedBytes = 0

    /// The bytes that the last call of ``parse(_:)`` has consumed.
    package private(set) var consumedBytes = 0

    /// Whether the header of a request is complete, and the request is not.
    package var isInBody: Bool {
        switch phase {
        case .requestLine, .fields: false
        default: true
        }
    }

    /// The most bytes that the body after a header can have.
    package var maxBodyBytes: Int { if case .body(let remaining) = phase { remaining } else { HTTPLimits.bodyBytes } }

    /// Whether no byte of the next request was consumed. An empty line before it is not part of it.
    package var isBetweenRequests: Bool { if case .requestLine = phase { true } else { false } }

    /// Creates a parser for a new connection.
    /// - Parameter reportsHeaders: Whether the parser stops before each body.
    package init(reportsHeaders: Bool = false) { self.reportsHeaders = reportsHeaders }

    /// Skips the body of the current request, so that it takes no memory. The request will have an empty body.
    package mutating func discardBody() { discardsBody = true }

    /// Continues with the bytes that were not consumed, and all that have arrived since.
    package mutating func parse(_ input: RawSpan) -> (consumed: Int, progress: Progress) {
        var offset = 0
        do throws(HTTPError) {
            let progress = try advance(through: input, from: &offset)
            (scanned, consumedBytes) = (max(scanned - offset, 0), offset)
            return (offset, progress)
        } catch { return (offset, .failed(error)) }
    }

    private mutating func advance(through input: RawSpan, from offset: inout Int) throws(HTTPError) -> Progress {
        while true {
            if exchange(&owesContinuation, with: false), offset == input.byteCount { return .expectsContinue }
            switch phase {
            case .requestLine:
                guard !Self.beginsFrame(input, at: offset) else {
                    throw .malformed("this port serves HTTP: use the client port of a node, 7401 by default")
                }
                guard let line = try takeLine(input, &offset, HTTPLimits.headerBytes, .lineTooLong) else {
                    return .needsInput
                }
                // Some clients send an empty line after a body.
                if line.isEmpty, !hasSkippedLine {
                    hasSkippedLine = true
                    continue
                }
                try parseRequestLine(input, line)
                phase = .fields
            case .fields:
                let rest = HTTPLimits.headerBytes - request.bytes.count
                guard let line = try takeLine(input, &offset, rest, .headerTooLong) else { return .needsInput }
                guard line.isEmpty else {
                    try parseField(input, line)
                    continue
                }
                owesContinuation = try beginBody()
                if reportsHeaders, maxBodyBytes > 0 { return .header(request) }
            case .body(let remaining):
                guard takeBody(input, &offset, remaining) else {
                    phase = .body(remaining: remaining - (input.byteCount - offset))
                    offset = input.byteCount
                    return .needsInput
                }
                return .request(takeRequest())
            case .chunkLine:
                guard let line = try takeLine(input, &offset, HTTPLimits.chunkLineBytes, .chunkInvalid) else {
                    return .needsInput
                }
                let size = try chunkSize(input, line)
                guard size <= HTTPLimits.bodyBytes - chunkedBytes else { throw .bodyTooLong }
                chunkedBytes += size
                phase = size == 0 ? .trailer : .chunk(remaining: size)
            case .chunk(let remaining):
                guard takeBody(input, &offset, remaining) else {
                    phase = .chunk(remaining: remaining - (input.byteCount - offset))
                    offset = input.byteCount
                    return .needsInput
                }
                phase = .chunkEnd
            case .chunkEnd:
                guard let line = try takeLine(input, &offset, 2, .chunkInvalid) else { return .needsInput }
                guard line.isEmpty else { throw .chunkInvalid }
                phase = .chunkLine
            case .trailer:
                let rest = HTTPLimits.headerBytes - trailerBytes
                guard let line = try takeLine(input, &offset, rest, .headerTooLong) else { return .needsInput }
                if line.isEmpty { return .request(takeRequest()) }
                // Trailers are checked, and ignored.
                _ = try fieldRanges(input, line)
                trailerBytes += line.count + 2
            }
        }
    }

    private mutating func takeRequest() -> HTTPRequest {
        defer { self = HTTPRequestParser(reportsHeaders: reportsHeaders) }
        return request
    }

    /// Appends the rest of a body or chunk. If it is not complete, appends what there is, and returns false.
    private mutating func takeBody(_ input: RawSpan, _ offset: inout Int, _ remaining: Int) -> Bool {
        let count = min(remaining, input.byteCount - offset)
        if count > 0, !discardsBody { request.body.append(bytes: input.extracting(offset..<offset + count)) }
        guard count == remaining else { return false }
        offset += count
        return true
    }

    /// Returns the next line without its CR LF, and moves the offset past it. Nil if the line is incomplete.
    private mutating func takeLine(
        _ input: RawSpan, _ offset: inout Int, _ limit: Int, _ excess: @autoclosure () -> HTTPError
    ) throws(HTTPError) -> Range<Int>? {
        let allowed = input.extracting(first: offset + max(limit, 0))
        guard let end = allowed.firstOffset(from: max(scanned, offset), where: { $0 == UInt8(ascii: "\n") }) else {
            guard allowed.byteCount == input.byteCount else { throw excess() }
            scanned = input.byteCount
            return nil
        }
        guard end > offset, input[end - 1] == UInt8(ascii: "\r") else { throw .malformed("a line must end with CR LF") }
        defer { offset = end + 1 }
        return offset..<end - 1
    }
}

// MARK: Lines

extension HTTPRequestParser {
    /// Whether a line begins like the hello of the native protocol: with a short length. Its client would wait for an
    /// answer, and never end the line.
    private static func beginsFrame(_ input: RawSpan, at offset: Int) -> Bool {
        guard input.byteCount - offset >= 4, input[offset + 2] == 0, input[offset + 3] == 0 else { return false }
        return input[offset] != UInt8(ascii: "\n") && input[offset + 1] != UInt8(ascii: "\n")
    }

    private mutating func parseRequestLine(_ input: RawSpan, _ line: Range<Int>) throws(HTTPError) {
        let space = UInt8(ascii: " ")
        guard let first = line.first(where: { input[$0] == space }),
            let last = line.last(where: { input[$0] == space }),
            first < last
        else { throw .malformed("the request line needs a method, a target and a version") }
        try parseVersion(input, last + 1..<line.upperBound)
        guard let method = HTTPMethod(rawValue: text(input, line.lowerBound..<first)) else {
            throw HTTPError(.notSupported, "the method is not supported")
        }
        request.method = method
        let target = first + 1..<last
        // A fragment never leaves a browser. Spaces and control characters would be escaped.
        guard input.extracting(target).allSatisfy({ (0x21...0x7E).contains($0) && $0 != UInt8(ascii: "#") }) else {
            throw .malformed("the target contains a character that must be escaped")
        }
        // Enough for most requests.
        request.bytes.reserveCapacity(512)
        request.fields.reserveCapacity(8)
        request.bytes.append(bytes: input.extracting(target))
        let (start, end) = (try findPath(), request.bytes.count)
        let mark = unsafe request.bytes.span.bytes.firstOffset(from: start) { $0 == UInt8(ascii: "?") } ?? end
        (request.pathRange, request.queryRange) = (start..<mark, min(mark + 1, end)..<end)
    }

    private mutating func parseVersion(_ input: RawSpan, _ version: Range<Int>) throws(HTTPError) {
        switch text(input, version) {
        case "HTTP/1.1": break
        case "HTTP/1.0": request.isVersion11 = false
        case let other where other.hasPrefix("HTTP/") && other.utf8.count == 8:
            throw HTTPError(.notSupported, "this server speaks HTTP/1.1", status: .versionNotSupported)
        default: throw .malformed("the request line does not end with HTTP/1.1")
        }
    }

    /// Returns where the path begins in the target. A client that treats this server as a proxy puts the scheme and
    /// host first.
    private mutating func findPath() throws(HTTPError) -> Int {
        let slash = UInt8(ascii: "/")
        if request.bytes.first == slash || request.bytes.elementsEqual("*".utf8) { return 0 }
        let schemes = ["http://", "https://"]
        guard
            let scheme = schemes.first(where: {
                request.bytes.prefix($0.utf8.count).map(\.asciiLowercased).elementsEqual($0.utf8)
            })
        else { throw .malformed("the target must begin with a slash") }
        let start = scheme.utf8.count
        let end = request.bytes[start...].firstIndex { $0 == slash || $0 == UInt8(ascii: "?") } ?? request.bytes.count
        request.targetHost = start..<end
        if end == request.bytes.count || request.bytes[end] != slash { request.bytes.insert(slash, at: end) }
        return end
    }

    private mutating func parseField(_ input: RawSpan, _ line: Range<Int>) throws(HTTPError) {
        guard request.fields.count < HTTPLimits.fields else { throw .headerTooLong }
        let (name, value) = try fieldRanges(input, line)
        let shift = request.bytes.count - line.lowerBound
        request.bytes.append(bytes: input.extracting(line))
        request.fields.append(
            HTTPRequest.Field(
                name: name.lowerBound + shift..<name.upperBound + shift,
                value: value.lowerBound + shift..<value.upperBound + shift))
    }

    /// Finds the name and the value of a field.
    private func fieldRanges(
        _ input: RawSpan, _ line: Range<Int>
    ) throws(HTTPError) -> (name: Range<Int>, value: Range<Int>) {
        guard let colon = input.firstOffset(from: line.lowerBound, where: { !isTokenCharacter($0) }),
            colon > line.lowerBound,
            input[colon] == UInt8(ascii: ":")
        else { throw .malformed("a line of the header must begin with a name and a colon, without spaces") }
        var value = colon + 1..<line.upperBound
        while let first = value.first, isBlank(input[first]) { value = value.dropFirst() }
        while let last = value.last, isBlank(input[last]) { value = value.dropLast() }
        guard input.extracting(value).allSatisfy(isAllowedInValue) else {
            throw .malformed("the header contains a control character")
        }
        return (line.lowerBound..<colon, value)
    }

    private func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x09 }

    private func isAllowedInValue(_ byte: UInt8) -> Bool { byte >= 0x20 && byte != 0x7F || isBlank(byte) }

    /// Whether a byte can be part of a method or of the name of a field (RFC 9110, section 5.6.2).
    private func isTokenCharacter(_ byte: UInt8) -> Bool {
        // The usual characters, and the end of a name, need no search.
        byte.isAlphanumeric || byte == UInt8(ascii: "-")
            || byte != UInt8(ascii: ":") && "!#$%&'*+.^_`|~".utf8.contains(byte)
    }

    /// Reads the size of a chunk. Extensions are ignored.
    private func chunkSize(_ input: RawSpan, _ line: Range<Int>) throws(HTTPError) -> Int {
        var size = 0
        var position = line.lowerBound
        while position < line.upperBound, let digit = hexadecimalDigit(input[position]) {
            guard position - line.lowerBound < 8 else { throw .bodyTooLong }
            size = size << 4 | Int(digit)
            position += 1
        }
        let rest = position..<line.upperBound
        guard position > line.lowerBound, rest.isEmpty || input[position] == UInt8(ascii: ";"),
            input.extracting(rest).allSatisfy(isAllowedInValue)
        else { throw .chunkInvalid }
        return size
    }

    private func text(_ input: RawSpan, _ range: Range<Int>) -> String {
        // Longer texts are neither methods nor versions.
        String(bytes: input.extracting(range.prefix(16)))
    }
}

// MARK: The end of the header

extension HTTPRequestParser {
    /// Decides how the body is delimited. Returns whether the client waits for permission to send it.
    private mutating func beginBody() throws(HTTPError) -> Bool {
        try checkHost()
        let closes = request.value(of: "connection")?.asciiLowercased.contains("close") ?? false
        // The connection of an HTTP/1.0 client is closed after the response.
        request.keepsConnection = request.isVersion11 && !closes
        let (lengths, codings) = (request.count(of: "content-length"), request.count(of: "transfer-encoding"))
        guard lengths + codings <= 1 else { throw .malformed("the body has several lengths") }
        phase = .body(remaining: 0)
        if let coding = request.value(of: "transfer-encoding") {
            guard request.isVersion11 else { throw .malformed("HTTP/1.0 has no Transfer-Encoding") }
            guard coding.asciiLowercased == "chunked" else {
                throw HTTPError(.notSupported, "the only Transfer-Encoding is chunked")
            }
            phase = .chunkLine
        } else if let text = request.value(of: "content-length") {
            guard !text.isEmpty, text.utf8.allSatisfy({ (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }) else {
                throw .malformed("Content-Length must be a number")
            }
            guard let length = Int(text), length <= HTTPLimits.bodyBytes else { throw .bodyTooLong }
            phase = .body(remaining: length)
        }
        guard let expectation = request.value(of: "expect"), request.isVersion11 else { return false }
        guard expectation.asciiLowercased == "100-continue" else {
            throw HTTPError(.notSupported, "the only expectation is 100-continue", status: .expectationFailed)
        }
        if case .body(remaining: 0) = phase { return false }
        return true
    }

    private func checkHost() throws(HTTPError) {
        let count = request.count(of: "host")
        guard count == 1 || count == 0 && !request.isVersion11 else {
            throw .malformed("a request needs one field Host")
        }
        guard let targetHost = request.targetHost else { return }
        let host = request.value(of: "host") ?? ""
        guard request.bytes[targetHost].elementsEqual(host.utf8, by: { $0.asciiLowercased == $1.asciiLowercased })
        else {
            throw .malformed("the target names another host than the field Host")
        }
    }
}

extension HTTPError {
    fileprivate static var lineTooLong: HTTPError {
        HTTPError(.tooLarge, "the request line has more than \(HTTPLimits.headerBytes) bytes", status: .uriTooLong)
    }
    fileprivate static var headerTooLong: HTTPError {
        HTTPError(
            .tooLarge,
            "the header has more than \(HTTPLimits.headerBytes) bytes or \(HTTPLimits.fields) fields",
            status: .headerTooLarge)
    }
    fileprivate static var bodyTooLong: HTTPError {
        HTTPError(.tooLarge, "the body has more than \(HTTPLimits.bodyBytes) bytes")
    }
    fileprivate static var chunkInvalid: HTTPError { .malformed("a chunk of the body is invalid") }
}
