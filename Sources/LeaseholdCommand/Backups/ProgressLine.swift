/// The progress of a file operation, shown on the terminal if it takes more than a second.
final class ProgressLine {
    private let action: String
    /// The total number of bytes; nil if unknown.
    private let total: Int?
    private var done = 0
    private var line = StatusLine()

    /// Starts at zero.
    init(_ action: String, total: Int? = nil) {
        self.action = action
        self.total = total
    }

    /// Adds processed bytes.
    func advance(_ bytes: Int) {
        done += bytes
        let (action, done, total) = (action, done, total)
        line.update {
            guard let total, total > 0 else { return "\(action): \(done >> 20) MiB" }
            return "\(action): \(done >> 20) of \(total >> 20) MiB, \(min(100, done * 100 / total)) %"
        }
    }

    /// Clears the line.
    func end() { line.clear() }
}
