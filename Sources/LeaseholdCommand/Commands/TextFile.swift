internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdSystem

/// Reads a file that a person has written, or standard input for `-`.
func readTextFile(_ path: String, maxBytes: Int) throws(CommandError) -> String {
    let title = path == "-" ? "standard input" : path
    let bytes: [UInt8]
    do throws(FileReadError) { bytes = try FileSystem.readAll(path, maxBytes: maxBytes, .once) } catch {
        if case .tooLarge = error { throw CommandError(.usage, "\(title): \(error)") }
        throw CommandError(.ioError, "\(title): \(error)")
    }
    guard let text = String(validating: bytes, as: UTF8.self) else {
        throw CommandError(.usage, "\(title) is not valid UTF-8; save it with that encoding")
    }
    return text
}
