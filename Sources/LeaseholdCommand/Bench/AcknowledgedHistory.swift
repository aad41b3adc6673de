package import LeaseholdBase

/// Checks a log of acknowledged operations for contradictions, within the log and with the cluster.
///
/// Uncertainty is never a violation: an operation without an answer may or may not have taken effect, and operations
/// that overlap in time may have happened in either order.
package struct AcknowledgedHistory: Sendable {
    /// The newest acknowledged tenure of a lease.
    private struct Tenure {
        var claim: ClaimID
        var token: FencingToken
        /// When the acquire was answered; nil if the log starts later.
        var grantedAt: MonotonicTime?
        /// When the acquire or the last renewal was sent.
        var extendedAt: MonotonicTime
        var ttl: Nanoseconds
        /// When the first release was sent, whether or not it was answered.
        var releaseSentAt: MonotonicTime?
        /// When a release was acknowledged.
        var releasedAt: MonotonicTime?

        /// The lease is certainly held until then. Allows 1 % for clock drift and 10 ms for rounding.
        var heldUntil: MonotonicTime { extendedAt + (ttl - ttl / 100 - .milliseconds(10)) }
    }

    private struct Name {
        var tenure: Tenure?
        /// The highest token that was reported.
        var highestToken = FencingToken(0)
    }

    private var indexes: [[UInt8]: Int] = [:]
    private var names: [Name] = []
    /// The number of lines.
    package private(set) var lines = 0
    /// The number of acquires.
    package private(set) var acquires = 0
    /// The number of renewals.
    package private(set) var renewals = 0
    /// The number of releases.
    package private(set) var releases = 0
    /// The number of operations with an unknown outcome. They guarantee nothing.
    package private(set) var unknown = 0

    /// Creates an empty history.
    package init() {}

    /// All lease names in the log.
    package var allNames: [String] { indexes.keys.map { String(decoding: $0, as: UTF8.self) } }

    /// The number of lease names in the log.
    package var nameCount: Int { names.count }

    /// Adds a line. Returns a violation if it contradicts earlier lines.
    package mutating func record(_ line: OperationLog.Record) -> String? {
        lines += 1
        let index = index(of: line.name)
        switch line.operation {
        case .acquire: return acquired(line, at: index)
        case .renew: return renewed(line, at: index)
        case .release:
            releases += 1
            release(line, at: index)
        case .unknown:
            unknown += 1
            release(line, at: index)
        case .read: break
        }
        return nil
    }

    private mutating func index(of name: String) -> Int {
        if let index = indexes[text: name] { return index }
        names.append(Name())
        indexes[text: name] = names.count - 1
        return names.count - 1
    }

    private mutating func acquired(_ line: OperationLog.Record, at index: Int) -> String? {
        acquires += 1
        guard let claim = line.claim, let token = line.token, let replied = line.replied, let ttl = line.ttl else {
            return "line \(lines): an acquire without claim, token or times"
        }
        let highestToken = names[index].highestToken
        if let old = names[index].tenure {
            if token == highestToken {
                return "line \(lines): \(line.name) was granted twice under token \(token)"
            }
            if let grantedAt = old.grantedAt, grantedAt <= line.sent, token < highestToken {
                return "line \(lines): \(line.name) was granted under token \(token) after \(highestToken)"
            }
            // The previous tenure began before this acquire was sent, and could not have ended before its answer.
            let isReleased = old.releaseSentAt.map { $0 <= replied } ?? false
            if let grantedAt = old.grantedAt, grantedAt <= line.sent, !isReleased, replied < old.heldUntil {
                return
                    "line \(lines): \(line.name) was granted under token \(token) while held under token \(old.token)"
            }
            guard token > old.token else { return nil }
        }
        names[index].highestToken = max(highestToken, token)
        names[index].tenure = Tenure(claim: claim, token: token, grantedAt: replied, extendedAt: line.sent, ttl: ttl)
        return nil
    }

    private mutating func renewed(_ line: OperationLog.Record, at index: Int) -> String? {
        renewals += 1
        guard let claim = line.claim, let token = line.token, line.replied != nil, let ttl = line.ttl else {
            return "line \(lines): a renewal without claim, token or times"
        }
        names[index].highestToken = max(names[index].highestToken, token)
        guard var tenure = names[index].tenure else {
            names[index].tenure = Tenure(claim: claim, token: token, grantedAt: nil, extendedAt: line.sent, ttl: ttl)
            return nil
        }
        guard tenure.claim == claim else {
            if let grantedAt = tenure.grantedAt, grantedAt <= line.sent, token < tenure.token {
                return
                    "line \(lines): claim \(claim) of \(line.name) was renewed after token \(tenure.token) was granted"
            }
            return nil
        }
        if tenure.token != token {
            return "line \(lines): claim \(claim) of \(line.name) was renewed under token \(token), not \(tenure.token)"
        }
        if let releasedAt = tenure.releasedAt, releasedAt <= line.sent {
            return "line \(lines): claim \(claim) of \(line.name) was renewed after it was released"
        }
        tenure.extendedAt = max(tenure.extendedAt, line.sent)
        tenure.ttl = ttl
        names[index].tenure = tenure
        return nil
    }

    private mutating func release(_ line: OperationLog.Record, at index: Int) {
        guard var tenure = names[index].tenure, tenure.claim == line.claim else { return }
        tenure.releaseSentAt = min(tenure.releaseSentAt ?? .never, line.sent)
        if line.operation == .release, let replied = line.replied {
            tenure.releasedAt = min(tenure.releasedAt ?? .never, replied)
        }
        names[index].tenure = tenure
    }

    /// Compares a lease with the log. The lease was read between `asked` and `answered`. Returns a violation, if any.
    package func verify(
        _ name: String, isHeldBy holder: (claim: ClaimID, token: FencingToken)?, asked: MonotonicTime,
        answered: MonotonicTime
    ) -> String? {
        guard let index = indexes[text: name], let tenure = names[index].tenure else { return nil }
        if let holder, holder.claim == tenure.claim {
            if holder.token != tenure.token {
                return
                    "claim \(holder.claim) of \(name) is held under token \(holder.token), but token \(tenure.token) "
                    + "was acknowledged"
            }
            if let releasedAt = tenure.releasedAt, releasedAt <= asked {
                return "claim \(holder.claim) of \(name) is held although its release was acknowledged"
            }
            return nil
        }
        if mustBeHeld(name, at: answered) {
            let instead = holder.map { "claim \($0.claim) under token \($0.token) holds it" } ?? "nobody holds it"
            return "\(name) was acknowledged to claim \(tenure.claim) under token \(tenure.token), but \(instead)"
        }
        if let holder, holder.token <= names[index].highestToken {
            return "\(name) is held under token \(holder.token), but \(names[index].highestToken) was granted before"
        }
        return nil
    }

    /// Whether a lease is certainly held at a time: it was neither released nor can it have expired.
    package func mustBeHeld(_ name: String, at now: MonotonicTime) -> Bool {
        guard let index = indexes[text: name], let tenure = names[index].tenure else { return false }
        return tenure.releaseSentAt == nil && now < tenure.heldUntil
    }

    /// The longest prefix of all names.
    package var commonPrefix: String {
        var common: [UInt8]?
        for name in allNames {
            guard let known = common else {
                common = Array(name.utf8)
                continue
            }
            common = zip(known, name.utf8).prefix { $0 == $1 }.map(\.0)
        }
        var prefix = common ?? []
        // The prefix may end within a character.
        while !prefix.isEmpty {
            if let text = String(validating: prefix, as: UTF8.self) { return text }
            prefix.removeLast()
        }
        return ""
    }
}
