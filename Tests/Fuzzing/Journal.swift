import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica

extension FuzzTarget {
    /// The names of the files of a small data directory, and their sizes.
    private static let files: [(name: String, size: Int)] = {
        let disk = NodeInMemory.prepared.disk
        let names = ["identity"] + ((try? disk.list("journal")) ?? []).map { "journal/\($0)" }
        return names.compactMap { name in (try? disk.size(name)).map { (name, $0) } }
    }()

    private static func content(of file: (name: String, size: Int)) -> [UInt8] {
        var content: [UInt8] = []
        try? NodeInMemory.prepared.disk.read(file.name, at: 0, count: file.size, into: &content)
        while content.last == 0 { content.removeLast() }
        return content
    }

    /// A file of a data directory. The first byte says which. A damaged directory is refused, or the node runs.
    static let journal = FuzzTarget(
        name: "journal",
        seeds: { files.enumerated().map { index, file in [UInt8(index)] + content(of: file) } },
        run: { input in
            guard let first = input.first, !files.isEmpty else { return }
            let file = files[Int(first) % files.count]
            var disk = NodeInMemory.prepared.disk
            var content = Array(input.dropFirst())
            if content.count < file.size { content += [UInt8](repeating: 0, count: file.size - content.count) }
            try? disk.create(file.name)
            try? disk.write(file.name, at: 0, content.span.bytes)
            var (inspected, stopped) = (disk, disk)
            if var inspector = try? JournalInspector(on: &inspected) {
                while inspector.next(on: &inspected) != nil {}
            }
            if let node = try? StoppedNode(recoveredFrom: &stopped, seed: 1, includesUncommitted: true) {
                requireNone(node.backup.machine.violations())
            }
            guard var node = try? NodeInMemory(opening: disk) else { return }
            for _ in 0..<5 { node.wait(milliseconds: 400) }
        })

    /// Backups, which have the format of snapshot files.
    static let backups = FuzzTarget(
        name: "backups",
        seeds: {
            var disk = NodeInMemory.prepared.disk
            guard let node = try? StoppedNode(recoveredFrom: &disk, seed: 1) else { return [] }
            var (writer, file) = (BackupWriter(node.backup), [UInt8]())
            while writer.write(into: &file) == nil {}
            return [file]
        },
        run: { input in
            var reader = BackupReader(name: "backup", hashSeed: 1)
            do {
                let middle = input.count / 2
                try reader.feed(input.span.bytes.extracting(0..<middle))
                try reader.feed(input.span.bytes.extracting(middle..<input.count))
                guard reader.isComplete else { return }
                let machine = try reader.finish().0.machine
                requireNone(machine.violations())
            } catch {}
        })
}
