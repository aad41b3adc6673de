import LeaseholdJournal

/// Describes disk operations in the trace.
enum DiskDescription {
    /// For example `write to file 1: 432 bytes at 128`.
    static func describe(_ operation: DiskEffect.Operation) -> String {
        switch operation {
        case .open(let file, let name): "open file \(file), \(name)"
        case .create(let file, let name): "create file \(file), \(name)"
        case .fill(let file, let offset, let count): "fill file \(file): \(count) bytes at \(offset)"
        case .write(let file, let offset, let bytes): "write to file \(file): \(bytes.count) bytes at \(offset)"
        case .writeSnapshot(let file, let offset, let bytes):
            "write to snapshot \(file): \(bytes.count) bytes at \(offset)"
        case .sync(let file): "sync file \(file)"
        case .rename(let file, let old, let new): "rename file \(file), \(old), to \(new)"
        case .syncDirectory(let name): "sync the directory \(name)"
        case .read(let file, let offset, let count): "read file \(file): \(count) bytes at \(offset)"
        case .close(let file): "close file \(file)"
        case .remove(let name): "remove \(name)"
        case .verify(let file): "verify the directory\(file.map { " and file \($0)" } ?? "")"
        }
    }

    /// The result of an operation.
    static func describe(_ result: DiskCompletion.Result) -> String {
        switch result {
        case .success: "done"
        case .failed(let code, _): "failed (error \(code))"
        case .outOfSpace: "no space"
        case .replaced(let item): "the \(item) was replaced"
        }
    }
}
