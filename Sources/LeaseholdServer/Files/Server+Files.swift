internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdReplica
internal import LeaseholdSystem

/// The files that a declared node looks at once a second: its list, and a restore in its data directory.
struct DeclaredFiles {
    let directory: String
    let readNodeList: (@Sendable () -> NodeListWatch.Reading)?
    var watch = NodeListWatch()
    var nextCheck = MonotonicTime.zero
    private var savedHints: [AddressHint] = []

    init?(_ configuration: ServerConfiguration) {
        guard configuration.replica.declaration != nil else { return nil }
        (directory, readNodeList) = (configuration.directory, configuration.readNodeList)
    }

    // MARK: Address hints

    /// The hints in the file `addresses`, one `NAME ADDRESS` per line. It is a cache, so errors do not matter.
    static func readHints(in directory: String) -> [AddressHint] {
        var bytes: [UInt8] = []
        _ = try? File("\(directory)/addresses", .read).read(at: 0, count: 8 << 10, appendingTo: &bytes)
        return String(decoding: bytes, as: UTF8.self).split(at: "\n").compactMap { line in
            line.split(atLast: " ").map { AddressHint(name: $0, address: $1) }
        }
    }

    mutating func save(_ hints: [AddressHint]) {
        guard exchange(&savedHints, with: hints) != hints else { return }
        let text = hints.map { "\($0.name) \($0.address)\n" }.joined()
        try? FileSystem.writeAll(Array(text.utf8), to: "\(directory)/addresses")
    }
}

extension Server {
    /// Needs no deadline of its own: a declared node takes several turns a second.
    mutating func checkDeclaredFiles(_ now: TimeReading) throws(ServerError) {
        guard declared?.nextCheck ?? .never <= now.monotonic, let directory = declared?.directory else { return }
        declared?.nextCheck = now.monotonic + .seconds(1)
        declared?.save(replica.addressHints)
        if let reading = declared?.readNodeList?() {
            switch declared?.watch.record(reading) {
            case .list(let list): replica.declare(list, now: now)
            case .invalid(let reason):
                log.write(LogLine(.warning, "nodes_rejected", "\(reason); this node keeps its list of nodes"))
            case nil: break
            }
        }
        var disk = DataDirectory(directory)
        guard stopRequestCount == 0, (try? DirectoryReplacement.isPending(on: &disk)) == true else { return }
        log.write(LogLine(.warning, "starting_over", "a backup was restored, so this node restarts with it"))
        try restart()
    }

    /// Blocks the loop, which serves no client yet.
    mutating func recordSeenCluster(_ cluster: ClusterID) {
        guard let path = declared?.directory else { return }
        var disk = DataDirectory(path)
        do throws(JournalError) { try SeenCluster.record(cluster, on: &disk) } catch {
            stopReason = stopReason ?? .diskFailed(error.description)
        }
    }

    /// Stages the next data directory, and restarts the program.
    func startOver(with next: NextDirectory) throws(ServerError) {
        guard let path = declared?.directory else { throw .internalError("only a declared node starts over") }
        let lock: File
        do throws(SystemError) { lock = try DataDirectory.lockReplacement(in: path) } catch {
            throw .ioError("\(path) cannot be replaced, perhaps because a restore is running: \(error)")
        }
        var disk = DataDirectory(path)
        do throws(JournalError) {
            try Replica.stage(next, on: &disk, replica.configuration, seed: try Self.seed())
        } catch {
            // Otherwise a restore was first.
            guard case .alreadyInitialized = error else { throw ServerError(error) }
        }
        withExtendedLifetime(lock) {}
        try restart()
    }

    /// Runs the program again in this process. That ends all threads and releases all locks and ports. Signals stay
    /// blocked, so none is lost.
    private func restart() throws(ServerError) {
        throw .ioError("the program cannot be restarted: \(CurrentProcess.restart()); start it again")
    }
}
