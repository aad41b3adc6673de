package import LeaseholdBase

/// The format of a response without an end: events for a browser's `EventSource`, or one JSON object per line.
package enum HTTPEventStream: Hashable, Sendable {
    /// `text/event-stream`. A browser that reconnects sends the position of the last event.
    case serverSentEvents
    /// One JSON object per line.
    case jsonLines
    /// The same, with the media type that clients of Kubernetes expect.
    case jsonValues

    /// Chooses the format that a client accepts.
    package init(accept: String?) {
        self = accept.map { $0.asciiLowercased.contains("text/event-stream") } == true ? .serverSentEvents : .jsonLines
    }

    private var mediaType: String {
        switch self {
        case .serverSentEvents: "text/event-stream"
        case .jsonLines: "application/x-ndjson"
        case .jsonValues: "application/json"
        }
    }

    /// Appends the beginning of the response.
    /// - Parameter isChunked: Whether the client speaks HTTP/1.1. Otherwise the response ends with the connection.
    package func encodeHead(into bytes: inout [UInt8], isChunked: Bool, allowedOrigin: String?, time: WallTime) {
        HTTPResponse.encodeHead(into: &bytes, .ok, mediaType, allowedOrigin: allowedOrigin, time: time)
        // Without this field, nginx holds events back until its buffer is full.
        bytes.append(text: "X-Accel-Buffering: no\r\n")
        bytes.append(text: (isChunked ? "Transfer-Encoding: chunked\r\n" : "") + "Connection: close\r\n\r\n")
    }

    /// Appends events, as one chunk.
    /// - Parameter events: Each with its position, from which a client can continue.
    package func encode(
        _ events: [(position: String, value: JSON)], into bytes: inout [UInt8], isChunked: Bool
    ) {
        var text = ""
        for event in events {
            if self == .serverSentEvents { text += "id: \(event.position)\ndata: " }
            event.value.write(to: &text)
            text += self == .serverSentEvents ? "\n\n" : "\n"
        }
        Self.encode(text, into: &bytes, isChunked: isChunked)
    }

    /// Appends the position at which the stream begins. A browser that loses the connection before the first event then
    /// misses nothing. Only for `text/event-stream`.
    package func encodeStart(_ position: String, into bytes: inout [UInt8], isChunked: Bool) {
        guard self == .serverSentEvents else { return }
        Self.encode("id: \(position)\n\n", into: &bytes, isChunked: isChunked)
    }

    /// Appends bytes without a meaning, which show proxies and clients that the connection works.
    ///
    /// Between JSON values it is a space. An empty line would break clients that parse each line.
    package func encodeHeartbeat(into bytes: inout [UInt8], isChunked: Bool) {
        Self.encode(self == .serverSentEvents ? ":\n\n" : " ", into: &bytes, isChunked: isChunked)
    }

    /// Appends the reason why no event follows, and ends the response.
    package func encodeEnd(_ error: JSON, into bytes: inout [UInt8], isChunked: Bool) {
        let text = self == .serverSentEvents ? "data: \(error.text)\n\n" : error.text + "\n"
        Self.encode(text, into: &bytes, isChunked: isChunked)
        if isChunked { bytes.append(text: "0\r\n\r\n") }
    }

    /// Appends lines as they are, and optionally ends the response.
    package func encode(lines: String, isLast: Bool, into bytes: inout [UInt8], isChunked: Bool) {
        Self.encode(lines, into: &bytes, isChunked: isChunked)
        if isLast, isChunked { bytes.append(text: "0\r\n\r\n") }
    }

    private static func encode(_ text: String, into bytes: inout [UInt8], isChunked: Bool) {
        guard !text.isEmpty else { return }
        if isChunked { bytes.append(text: String(text.utf8.count, radix: 16) + "\r\n") }
        bytes.append(text: text)
        if isChunked { bytes.append(text: "\r\n") }
    }
}
