internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem
internal import LeaseholdWire

/// Commands for credentials, which identify clients without a certificate.
extension Subcommand {
    static let credentialCreate = Subcommand(
        name: "credential create",
        parameters: [.required("IDENTITY")],
        flags: [
            .value("ttl", "TIME", "how long the credential is valid, such as 90d (default: until it is revoked)"),
            .value("note", "TEXT", "what the credential is for; at most 255 bytes"),
        ] + Flag.client,
        summary: "Create a secret for a client without a certificate.",
        details: """
            The secret is printed only once. Keep it private, because anyone who has it can
            authenticate as the client. Only administrators can create credentials.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            umask 077
            leasehold credential create client/worker --note "billing cron" > worker.credential
            leasehold list --credential-file worker.credential
            """,
        synonyms: ["token", "user"]
    ) { (arguments) throws(CommandError) -> Int32 in
        let (identity, note) = (arguments.positionals[0], arguments.text("note") ?? "")
        // In a file of rules, these characters would give the name another meaning.
        guard Identity(identity)?.kind == .client, !identity.utf8.contains(where: "* ".utf8.contains) else {
            throw CommandError(
                .usage,
                "a credential identifies a client such as client/worker, not '\(identity)'; administrators need a "
                    + "certificate")
        }
        guard note.utf8.count <= Limits.noteBytes, printable(note) == note else {
            throw CommandError(.usage, "--note takes up to \(Limits.noteBytes) bytes without control characters")
        }
        let ttl = try arguments.duration("ttl")
        guard ttl.map(Limits.credentialTTL.contains) ?? true else {
            throw CommandError(.usage, "--ttl takes 1s to 3650d; leave it out for a credential that never expires")
        }
        let secret = try newCredential()
        let hash: CredentialHash
        do throws(TLSError) { hash = try unsafe CredentialHash(of: Array(secret.utf8).span.bytes) } catch {
            throw CommandError(error)
        }
        var session = try ClientSession(arguments)
        let outcome = try session.changeCredentials(.create(hash, identity: identity, note: note, ttl: ttl))
        guard case .created(let id) = outcome else {
            throw CommandError(
                .overloaded,
                "there are already \(Limits.credentials) credentials: revoke some with leasehold credential revoke"
                    + (DialCertificates.folder == nil
                        ? ". Or \(Limits.rules) clients have had one, which is the limit without TLS" : ""))
        }
        let result = JSON.object([
            ("id", .decimalString(id.rawValue)), ("identity", .string(identity)), ("secret", .string(secret)),
        ])
        arguments.output.prepareForSecret()
        try arguments.output.write(result, done: "credential \(id) was created") { "\(secret)\n" }
        return 0
    }

    static let credentialList = Subcommand(
        name: "credential list",
        flags: Flag.client,
        summary: "Show the credentials, without their secrets.",
        prerequisite: "while leasehold dev runs",
        example: "leasehold credential list"
    ) { (arguments) throws(CommandError) -> Int32 in
        var session = try ClientSession(arguments)
        let credentials = try session.readCredentials()
        let values = credentials.map { credential in
            JSON.object([
                ("id", .decimalString(credential.id.rawValue)), ("identity", .string(credential.identity)),
                ("note", .string(credential.note)), ("creator", .string(credential.creator)),
                ("created_at_ms", .number(credential.createdAt.rawValue / 1_000_000)),
                (
                    "expires_at_ms",
                    credential.expiresAt == .never ? .null : .number(credential.expiresAt.rawValue / 1_000_000)
                ),
            ])
        }
        try arguments.output.write(.array(values)) {
            var table = Table([
                .number("id"), .text("identity"), .text("created (UTC)"), .text("expires (UTC)"), .text("creator"),
                .text("note"),
            ])
            for credential in credentials {
                let created = calendarTime(credential.createdAt)
                let expires = credential.expiresAt == .never ? "never" : calendarTime(credential.expiresAt)
                table.append([
                    "\(credential.id)", credential.identity, created, expires, credential.creator, credential.note,
                ])
            }
            return table.isEmpty ? "there are no credentials\n" : table.text
        }
        return 0
    }

    static let credentialRevoke = Subcommand(
        name: "credential revoke",
        parameters: [.required("ID")],
        flags: Flag.client,
        summary: "Revoke a credential, and close its connections.",
        details: """
            Leases that are held with the credential last until their deadlines. Exits with
            76 if a node does not confirm the revocation.
            """,
        prerequisite: "with an ID of leasehold credential list",
        example: "leasehold credential revoke 1042"
    ) { (arguments) throws(CommandError) -> Int32 in
        let text = arguments.positionals[0]
        guard let number = UInt64(text), number > 0 else {
            throw CommandError(.usage, "ID is a number that leasehold credential list shows, not '\(text)'")
        }
        var session = try ClientSession(arguments)
        guard case .revoked(let index) = try session.changeCredentials(.revoke(CredentialID(number))) else {
            throw CommandError(
                .notFound,
                "there is no credential \(number), or it was revoked before; leasehold credential list shows all")
        }
        let nodes = try ClusterProbe.waitUntilApplied(
            index, in: session.clusterID, at: try arguments.endpoints(), within: try arguments.timeout())
        let result = JSON.object([
            ("id", .decimalString(number)), ("unconfirmed_nodes", .array(nodes.missing.map { .number($0.rawValue) })),
        ])
        let done = "credential \(number) is revoked"
        try arguments.output.write(result, done: done) { nodes.isComplete ? "\(done) on all nodes\n" : "\(done)\n" }
        guard nodes.isComplete else { throw .unconfirmed(done, by: nodes.missing) }
        return 0
    }

    /// Generates a secret: a prefix for which scanners can search, and 256 random bits.
    private static func newCredential() throws(CommandError) -> String {
        var bits: [UInt8] = []
        for _ in 0..<4 { bits.append(uint64: try CommandError.randomBits()) }
        return CredentialFile.secretPrefix + base64ForURLs(bits)
    }
}

/// Encodes bytes as Base64 for URLs (RFC 4648, without padding).
package func base64ForURLs(_ bytes: [UInt8]) -> String {
    base64(bytes).prefix(before: "=").replacingEach("+", with: "-").replacingEach("/", with: "_")
}

extension ClientSession {
    fileprivate mutating func changeCredentials(
        _ change: CredentialChange
    ) throws(CommandError) -> CredentialOutcome {
        verificationCommand = "leasehold credential list"
        let answer = try perform { (core, now) throws(SubmissionError) in
            try core.submit(.changeCredentials(change), now: now)
        }
        guard case .outcome(.credential(let outcome)) = answer else { throw Self.unexpectedAnswerError(answer) }
        return outcome
    }

    /// Reads all credentials, page by page.
    mutating func readCredentials() throws(CommandError) -> [Credential] {
        var credentials: [Credential] = []
        while true {
            let last = credentials.last?.id ?? CredentialID(0)
            let answer = try perform { (core, now) throws(SubmissionError) in
                try core.getCredentials(after: last, now: now)
            }
            guard case .credentials(let page) = answer else { throw Self.unexpectedAnswerError(answer) }
            credentials += page.credentials
            guard page.hasMore, !page.credentials.isEmpty else { return credentials }
        }
    }
}
