internal import LeaseholdBase
package import LeaseholdJournal

/// A disk in memory. It never fails, and its files last as long as the test.
package struct InMemoryDisk: Disk {
    private var files: [[UInt8]: [UInt8]] = [:]
    /// The names of open files.
    private var names: [FileID: String] = [:]

    package init() {}

    // MARK: Recovery

    package func list(_ directory: String) throws(DiskError) -> [String] {
        let prefix = directory.isEmpty ? "" : directory + "/"
        return files.keys.compactMap { String(decoding: $0, as: UTF8.self).removingPrefix(prefix) }
            .filter { !$0.contains("/") }.sorted()
    }

    package func size(_ file: String) throws(DiskError) -> Int { try content(of: file).count }

    package func read(_ file: String, at offset: Int, count: Int, into bytes: inout [UInt8]) throws(DiskError) {
        bytes += try content(of: file).dropFirst(offset).prefix(count)
    }

    package mutating func create(_ file: String) throws(DiskError) { files[text: file] = [] }

    package mutating func write(_ file: String, at offset: Int, _ bytes: RawSpan) throws(DiskError) {
        // The content is removed and stored again, so that the write does not copy the whole file.
        guard var content = files[text: file].take() else { throw DiskError(.notFound) }
        let end = offset + bytes.byteCount
        if content.count < end { content += [UInt8](repeating: 0, count: end - content.count) }
        unsafe bytes.withUnsafeBytes { unsafe content.replaceSubrange(offset..<end, with: $0) }
        files[text: file] = content
    }

    package func sync(_ file: String) throws(DiskError) {}

    package mutating func rename(_ file: String, to name: String) throws(DiskError) {
        guard let content = files[text: file].take() else { throw DiskError(.notFound) }
        files[text: name] = content
    }

    package mutating func remove(_ file: String) throws(DiskError) { files[text: file] = nil }

    package func makeDirectory(_ directory: String) throws(DiskError) {}

    package func syncDirectory(_ directory: String) throws(DiskError) {}

    private func content(of file: String) throws(DiskError) -> [UInt8] {
        guard let content = files[text: file] else { throw DiskError(.notFound) }
        return content
    }

    // MARK: The running journal

    /// Performs an effect of the journal at once.
    /// - Parameter bytes: The bytes of a write.
    /// - Returns: The completion, and the bytes of a read.
    mutating func perform(_ effect: DiskEffect, _ bytes: RawSpan) -> (DiskCompletion, read: [UInt8]) {
        var read: [UInt8] = []
        do throws(DiskError) {
            switch effect.operation {
            case .open(let file, let name): names[file] = name
            case .create(let file, let name):
                names[file] = name
                try create(name)
            case .fill(let file, let offset, let count):
                let zeros = [UInt8](repeating: 0, count: count)
                unsafe try write(names[file] ?? "", at: offset, zeros.span.bytes)
            case .write(let file, let offset, _), .writeSnapshot(let file, let offset, _):
                try write(names[file] ?? "", at: offset, bytes)
            case .rename(let file, let from, let to):
                try rename(from, to: to)
                names[file] = to
            case .read(let file, let offset, let count):
                try self.read(names[file] ?? "", at: offset, count: count, into: &read)
            case .close(let file): names[file] = nil
            case .remove(let name): try remove(name)
            case .sync, .syncDirectory, .verify: break
            }
        } catch { return (DiskCompletion(number: effect.number, result: .failed(code: 2)), []) }
        return (DiskCompletion(number: effect.number, result: .success), read)
    }
}
