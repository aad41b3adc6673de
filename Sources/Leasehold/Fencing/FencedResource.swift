internal import LeaseholdSystem

/// State in this process that only the newest tenure of a lease can change.
///
/// A process can be paused between its check of the lease and its next write, and write after another client has got
/// the lease. The resource prevents that: it keeps the highest token that it has seen, and rejects lower ones. The
/// comparison and the change happen under one lock.
///
/// ```swift
/// let ledger = FencedResource([String]())
///
/// try await client.withLease("ledger/writer", ttl: .seconds(15)) { lease in
///     try ledger.withState(fencedBy: lease.token) { lines in lines.append("paid") }
/// }
/// ```
/// Readers of a shared lease use ``read(fencedBy:_:)``.
///
/// Use one resource for one lease name: tokens of different names cannot be compared. State that outlives the process,
/// such as a table or a file, has to store the highest token in the same transaction as the data. The
/// manual shows how, in "Protect a resource with fencing tokens".
public final class FencedResource<State: Sendable>: Sendable {
    private struct Fenced: Sendable {
        var state: State
        var highestToken: Lease.Token?
        var lastWriteToken: Lease.Token?
    }

    private let fenced: Monitor<Fenced>

    /// Creates a resource.
    /// - Parameters:
    ///   - state: The initial or saved state.
    ///   - highestToken: The highest token that was saved with the state, if there is one. Readers with lower tokens
    ///     are rejected too, because it may be the token of a writer.
    public init(_ state: State, highestToken: Lease.Token? = nil) {
        fenced = Monitor(Fenced(state: state, highestToken: highestToken, lastWriteToken: highestToken))
    }

    /// The highest token of any read or write so far; nil before the first. Save it together with the state.
    public var highestToken: Lease.Token? { fenced.withLock { fenced in fenced.highestToken } }

    /// The current state, without any check. A writer may change it at any time.
    public var state: State { fenced.withLock { fenced in fenced.state } }

    /// Reads the state, unless a writer with a higher token has accessed it.
    ///
    /// The resource records the token first, and from then on rejects older writers. So all reads that succeed with one
    /// token see the same state, unless that tenure writes itself. Readers do not reject each other.
    ///
    /// The body runs under a lock, and should be short.
    /// - Throws: ``StaleTokenError`` if the resource has seen a newer writer, and the body did not run; otherwise what
    ///   the body throws.
    public func read<Result>(fencedBy token: Lease.Token, _ body: (State) throws -> Result) throws -> Result {
        let outcome = fenced.withLock { fenced -> Swift.Result<Result, any Error> in
            if let writer = fenced.lastWriteToken, token < writer {
                return .failure(StaleTokenError(token: token, highestToken: writer))
            }
            fenced.highestToken = max(fenced.highestToken ?? token, token)
            do { return .success(try body(fenced.state)) } catch { return .failure(error) }
        }
        return try outcome.get()
    }

    /// Changes the state, unless the resource has seen a higher token.
    ///
    /// Pass only the token of an exclusive holder. A token does not show whether it belongs to a reader.
    ///
    /// The body runs under a lock, and should be short. If it throws, its changes are rolled back, but the token still
    /// counts as seen.
    /// - Throws: ``StaleTokenError`` if the resource has seen a higher token, and the body did not run; otherwise what
    ///   the body throws.
    public func withState<Result>(
        fencedBy token: Lease.Token, _ body: (inout State) throws -> Result
    ) throws -> Result {
        let outcome = fenced.withLock { fenced -> Swift.Result<Result, any Error> in
            if let highest = fenced.highestToken, token < highest {
                return .failure(StaleTokenError(token: token, highestToken: highest))
            }
            (fenced.highestToken, fenced.lastWriteToken) = (token, token)
            let before = fenced.state
            do { return .success(try body(&fenced.state)) } catch {
                fenced.state = before
                return .failure(error)
            }
        }
        return try outcome.get()
    }
}

/// A resource rejected a read or write, because it has seen the token of a newer tenure. The caller has lost its lease,
/// even if it does not know yet. Nothing was changed.
public struct StaleTokenError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The rejected token.
    public let token: Lease.Token
    /// The highest token that the resource has seen. For a read, that of the last writer.
    public let highestToken: Lease.Token

    /// Creates an error, for resources with a check of their own.
    public init(token: Lease.Token, highestToken: Lease.Token) {
        (self.token, self.highestToken) = (token, highestToken)
    }

    /// A sentence for people.
    public var description: String { "token \(token) is stale: the resource has seen token \(highestToken)" }
}
