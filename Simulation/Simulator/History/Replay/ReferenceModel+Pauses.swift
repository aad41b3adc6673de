import LeaseModel
import LeaseholdBase

/// Pauses: while one covers a name, nobody gets that lease.
extension ReferenceModel {
    struct PausedPrefix {
        var prefix: String
        var author: EndNote
        var since: WallTime
        var until: LogTime?
    }

    func isPaused(_ name: String) -> Bool { pauses.contains { name.hasUTF8Prefix($0.prefix) } }

    /// The pauses that cover a name, shortest prefix first.
    func pauses(covering name: String) -> [Pause] {
        pauses.filter { name.hasUTF8Prefix($0.prefix) }.sorted { $0.prefix.precedes($1.prefix) }.map { pause in
            Pause(
                prefix: pause.prefix, by: pause.author.by, note: pause.author.note, pausedAt: pause.since,
                remaining: pause.until.map { $0 - logTime })
        }
    }

    /// The error names the pause that ends last.
    func pauseError(for name: String) -> LeaseError? {
        let covering = pauses(covering: name)
        let longest = covering.compactMap(\.remaining).max()
        let named = covering.first { $0.remaining == nil } ?? covering.first { $0.remaining == longest }
        return named.map { .paused($0) }
    }

    mutating func pause(_ request: PauseRequest, by identity: String) -> Outcome {
        guard let author = administratorNote(by: request.by, note: request.note, identity: identity),
            request.duration.map({ $0 >= .seconds(1) && $0 <= .seconds(366 * 86_400) }) ?? true
        else { return .refused(.malformed) }
        guard !request.prefix.isEmpty, isValid(name: request.prefix) else { return .refused(.nameInvalid) }
        let replaced = pauses.first { $0.prefix == request.prefix }
        let others = pauses.filter { $0.prefix != request.prefix }
        guard replaced != nil || others.count < (rights.allows(identity, .administer, "") ? 64 : 48) else {
            return .refused(.overloaded)
        }
        let pause = PausedPrefix(
            prefix: request.prefix, author: author, since: replaced?.since ?? wallTime,
            until: request.duration.map { logTime + $0 })
        pauses = others + [pause]
        return .pauseChanged(wasPaused: replaced != nil)
    }

    mutating func resume(_ prefix: String) -> Outcome {
        guard !prefix.isEmpty, isValid(name: prefix) else { return .refused(.nameInvalid) }
        defer { pauses.removeAll { $0.prefix == prefix } }
        return .pauseChanged(wasPaused: pauses.contains { $0.prefix == prefix })
    }
}
