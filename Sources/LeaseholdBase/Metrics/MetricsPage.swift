/// Metrics in the text format of Prometheus.
///
/// Only the values of labels are escaped. Names come from the program, never from clients.
public struct MetricsPage: Sendable {
    /// The value of `Content-Type`.
    public static let mediaType = "text/plain; version=0.0.4; charset=utf-8"

    /// All metrics that were added.
    public private(set) var text = ""

    /// Creates an empty page.
    public init() {}

    /// Adds a value that can rise and fall.
    public mutating func addGauge(
        _ name: String, _ help: String, _ value: some Numeric, label: (name: String, value: String)? = nil
    ) {
        addHeader(name, "gauge", help)
        addSample(name, label, value)
    }

    /// Adds a gauge for each value of a label.
    public mutating func addGauges(_ name: String, _ help: String, by label: String, _ values: [(String, UInt64)]) {
        addHeader(name, "gauge", help)
        for (labelValue, value) in values { addSample(name, (label, labelValue), value) }
    }

    /// Adds a gauge whose samples another page has collected.
    package mutating func addGauges(_ name: String, _ help: String, samples: MetricsPage) {
        addHeader(name, "gauge", help)
        text += samples.text
    }

    /// Adds a value that only rises while the process runs.
    public mutating func addCounter(_ name: String, _ help: String, _ value: some Numeric) {
        addHeader(name, "counter", help)
        addSample(name, nil, value)
    }

    /// Adds a counter for each value of a label.
    public mutating func addCounters(_ name: String, _ help: String, by label: String, _ counts: [(String, UInt64)]) {
        addHeader(name, "counter", help)
        for (value, count) in counts { addSample(name, (label, value), count) }
    }

    /// Adds a histogram, in seconds.
    public mutating func addHistogram(_ name: String, _ help: String, _ histogram: DurationHistogram) {
        addHeader(name, "histogram", help)
        let bounds = DurationHistogram.bounds.map { "\(Double($0) / 1e6)" } + ["+Inf"]
        var total: UInt64 = 0
        for (bound, count) in zip(bounds, histogram.counts) {
            total &+= count
            addSample(name + "_bucket", ("le", bound), total)
        }
        addSample(name + "_sum", nil, histogram.seconds)
        addSample(name + "_count", nil, total)
    }

    private mutating func addHeader(_ name: String, _ type: String, _ help: String) {
        text += "# HELP \(name) \(help)\n# TYPE \(name) \(type)\n"
    }

    /// Escapes the value of a label, as the text format of Prometheus requires.
    private static func escaped(_ value: String) -> String {
        var bytes: [UInt8] = []
        for byte in value.utf8 {
            let isNewline = byte == UInt8(ascii: "\n")
            if isNewline || byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") {
                bytes.append(UInt8(ascii: "\\"))
            }
            bytes.append(isNewline ? UInt8(ascii: "n") : byte)
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Adds one line without a header.
    package mutating func addSample(_ name: String, _ label: (name: String, value: String)?, _ value: some Numeric) {
        text += "\(name)\(label.map { "{\($0.name)=\"\(Self.escaped($0.value))\"}" } ?? "") \(value)\n"
    }
}
