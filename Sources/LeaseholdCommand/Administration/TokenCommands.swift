internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem
internal import LeaseholdWire

/// Commands for bearer tokens, which identify clients without a certificate.
extension Subcommand {
    static let tokenCreate = Subcommand(
        name: "token create",
        parameters: [.required("PRINCIPAL")],
        flags: [
            .value("ttl", "DURATION", "how long the token is valid, such as 90d (default: until it is revoked)"),
            .value("note", "TEXT", "what the token is for; at most 255 bytes"),
        ] + Flag.client,
        summary: "Create a secret that a client uses instead of a certificate.",
        details: """
            The secret is printed once, and cannot be shown again. Save it in a file that only the client can read. Anyone who
            has it can act as the client. Only administrators can create bearer tokens.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            leasehold token create client/worker --note "billing cron" > worker.token
            leasehold list --bearer-token-file worker.token
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        let (principal, note) = (arguments.positionals[0], arguments.text("note") ?? "")
        // In a file of rules, these characters would give the name another meaning.
        guard Principal(principal)?.kind == .client, !principal.utf8.contains(where: "* ".utf8.contains) else {
            throw CommandError(
                .usage,
                "a bearer token identifies a client such as client/worker, not '\(principal)'; administrators need a "
                    + "certificate")
        }
        guard note.utf8.count <= Limits.noteBytes, printable(note) == note else {
            throw CommandError(.usage, "--note takes up to \(Limits.noteBytes) bytes without control characters")
        }
        let ttl = try arguments.duration("ttl")
        guard ttl.map(Limits.bearerTokenTTL.contains) ?? true else {
            throw CommandError(.usage, "--ttl takes 1s to 3650d; leave it out for a token that never expires")
        }
        let secret = try newBearerToken()
        let hash: BearerTokenHash
        do throws(TLSError) { hash = try unsafe BearerTokenHash(of: Array(secret.utf8).span.bytes) } catch {
            throw CommandError(error)
        }
        var session = try ClientSession(arguments)
        let outcome = try session.changeBearerTokens(.create(hash, principal: principal, note: note, ttl: ttl))
        guard case .created(let id) = outcome else {
            throw CommandError(
                .overloaded,
                "there are already \(Limits.bearerTokens) bearer tokens: revoke some with leasehold token revoke"
                    + (DialCredentials.folder == nil
                        ? ". Or \(Limits.rules) clients have had one, which is the limit without TLS" : ""))
        }
        let result = JSON.object([
            ("id", .decimalString(id.rawValue)), ("principal", .string(principal)), ("secret", .string(secret)),
        ])
        try arguments.output.write(result, done: "bearer token \(id) was created") { "\(secret)\n" }
        return 0
    }

    static let tokenList = Subcommand(
        name: "token list",
        flags: Flag.client,
        summary: "Show the bearer tokens, without their secrets.",
        prerequisite: "while leasehold dev runs",
        example: "leasehold token list"
    ) { (arguments) throws(CommandError) -> Int32 in
        var session = try ClientSession(arguments)
        let tokens = try session.readBearerTokens()
        let values = tokens.map { token in
            JSON.object([
                ("id", .decimalString(token.id.rawValue)), ("principal", .string(token.principal)),
                ("note", .string(token.note)), ("creator", .string(token.creator)),
                ("created_at_ms", .number(token.createdAt.rawValue / 1_000_000)),
                ("expires_at_ms", token.expiresAt == .never ? .null : .number(token.expiresAt.rawValue / 1_000_000)),
            ])
        }
        try arguments.output.write(.array(values)) {
            var table = Table([
                .number("id"), .text("principal"), .text("created (UTC)"), .text("expires (UTC)"), .text("creator"),
                .text("note"),
            ])
            for token in tokens {
                let created = calendarTime(token.createdAt)
                let expires = token.expiresAt == .never ? "never" : calendarTime(token.expiresAt)
                table.append(["\(token.id)", token.principal, created, expires, token.creator, token.note])
            }
            return table.isEmpty ? "there are no bearer tokens\n" : table.text
        }
        return 0
    }

    static let tokenRevoke = Subcommand(
        name: "token revoke",
        parameters: [.required("ID")],
        flags: Flag.client,
        summary: "End a bearer token, and the connections that use it.",
        details: """
            Leases that are held through the token run to their deadlines. The command waits until all nodes that answer refuse
            the token, and names the others.
            """,
        prerequisite: "with an ID of leasehold token list",
        example: "leasehold token revoke 1042"
    ) { (arguments) throws(CommandError) -> Int32 in
        let text = arguments.positionals[0]
        guard let number = UInt64(text), number > 0 else {
            throw CommandError(.usage, "ID is a number that leasehold token list shows, not '\(text)'")
        }
        var session = try ClientSession(arguments)
        guard case .revoked(let index) = try session.changeBearerTokens(.revoke(BearerTokenID(number))) else {
            throw CommandError(
                .bearerTokenUnknown,
                "there is no bearer token \(number), or it was revoked before; leasehold token list shows all")
        }
        let others = try nodesBehind(index, at: arguments.endpoints(), within: session.remaining)
        let result = JSON.object([
            ("id", .decimalString(number)), ("unconfirmed_nodes", .array(others.map { .number($0.rawValue) })),
        ])
        let done = "bearer token \(number) is revoked"
        try arguments.output.write(result, done: done) {
            guard !others.isEmpty else { return "\(done) on all nodes\n" }
            let list = others.map(\.description).joined(separator: ", ")
            return "\(done). No confirmation came from node \(list): until it has caught up, it may answer reads with "
                + "this token\n"
        }
        return 0
    }

    /// Generates a secret: a prefix for which scanners can search, and 256 random bits.
    private static func newBearerToken() throws(CommandError) -> String {
        var bits: [UInt8] = []
        for _ in 0..<4 { bits.append(uint64: try CommandError.randomBits()) }
        return BearerTokenFile.secretPrefix + base64ForURLs(bits)
    }

    /// Waits until the nodes that answer have applied an entry. Returns the other members.
    private static func nodesBehind(
        _ index: LogIndex, at endpoints: [Endpoint], within timeout: Nanoseconds
    ) throws(CommandError) -> [NodeID] {
        let end = SystemClocks.monotonic + timeout
        while true {
            let remaining = max(end - SystemClocks.monotonic, .milliseconds(1))
            do throws(SystemError) {
                let nodes = try ClusterProbe.statuses(from: endpoints, within: remaining)
                let newest = nodes.max { $0.applied < $1.applied }
                let current = nodes.filter { $0.applied >= index }.map(\.identity.node)
                if current.count == nodes.count || SystemClocks.monotonic >= end {
                    return (newest?.members ?? []).map(\.node).filter { !current.contains($0) }
                }
            } catch { throw CommandError(error) }
            SystemClocks.sleep(.milliseconds(20))
        }
    }
}

/// Encodes bytes as Base64 for URLs (RFC 4648, without padding).
package func base64ForURLs(_ bytes: [UInt8]) -> String {
    base64(bytes).prefix(before: "=").replacingEach("+", with: "-").replacingEach("/", with: "_")
}

extension ClientSession {
    fileprivate mutating func changeBearerTokens(
        _ change: BearerTokenChange
    ) throws(CommandError) -> BearerTokenOutcome {
        verificationCommand = "leasehold token list"
        let answer = try perform { (core, now) throws(SubmissionError) in
            try core.submit(.changeBearerTokens(change), now: now)
        }
        guard case .outcome(.bearerToken(let outcome)) = answer else { throw Self.unexpectedAnswerError(answer) }
        return outcome
    }

    /// Reads all bearer tokens, page by page.
    mutating func readBearerTokens() throws(CommandError) -> [BearerToken] {
        var tokens: [BearerToken] = []
        while true {
            let last = tokens.last?.id ?? BearerTokenID(0)
            let answer = try perform { (core, now) throws(SubmissionError) in
                try core.getBearerTokens(after: last, now: now)
            }
            guard case .bearerTokens(let page) = answer else { throw Self.unexpectedAnswerError(answer) }
            tokens += page.tokens
            guard page.hasMore, !page.tokens.isEmpty else { return tokens }
        }
    }
}
