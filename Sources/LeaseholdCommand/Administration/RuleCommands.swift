internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem
internal import LeaseholdWire

extension Subcommand {
    static let ruleAdd = Subcommand(
        name: "rule add",
        parameters: [.required("IDENTITY"), .required("RIGHT"), .optional("PREFIX")],
        flags: Flag.client,
        summary: "Grant a permission to a client.",
        details: """
            With TLS, a client has no permissions until a rule grants them. RIGHT is the
            permission: read, hold, manage or backup. Without PREFIX, the rule applies to
            all leases. IDENTITY may end with *. To remove a rule, use leasehold rule set.
            """,
        prerequisite: "as an administrator",
        example: "leasehold rule add client/worker hold jobs/"
    ) { (arguments) throws(CommandError) -> Int32 in
        let words = arguments.positionals
        guard words.count < 3 || !words[2].isEmpty else {
            throw CommandError(.usage, "PREFIX is empty; is a variable unset? To cover all leases, leave it out")
        }
        let rule = try parseRule(identity: words[0], right: words[1], prefix: words.count > 2 ? words[2] : "")
        var session = try ClientSession(arguments)
        let (rules, version) = try session.add(rule, warningTo: arguments.output)
        warnOfUnusualPrefix(rule.prefix, to: arguments.output)
        try report(rules, version: version, to: arguments.output)
        return 0
    }

    static let ruleList = Subcommand(
        name: "rule list",
        flags: Flag.client,
        summary: "Show the access rules and the blocked identities.",
        details: "The output is a valid file for leasehold rule set.",
        prerequisite: "while leasehold dev runs",
        example: "leasehold rule list"
    ) { (arguments) throws(CommandError) -> Int32 in
        var session = try ClientSession(arguments)
        let rights = try session.readRights()
        // Escape sequences would change the rules when rule set reads this output.
        try arguments.output.write(arguments.output.format == .table ? rights.text : rights.json.text + "\n")
        return 0
    }

    static let ruleSet = Subcommand(
        name: "rule set",
        parameters: [.required("FILE")],
        flags: [
            .boolean("force", "apply the file even if it has no rules, or current holders would lose their leases")
        ] + Flag.client,
        summary: "Replace all access rules.",
        details: """
            Start from the output of leasehold rule list, so that the command can refuse the
            file if someone has changed the rules since. Each line has an identity, a
            permission and an optional prefix, as for leasehold rule add. If FILE is -, the
            command reads standard input.
            """,
        prerequisite: "as an administrator",
        example: "leasehold rule set rules",
        synonyms: ["rule put"]
    ) { (arguments) throws(CommandError) -> Int32 in
        let source = arguments.positionals[0]
        let path = source == "-" ? "standard input" : source
        let text = try readTextFile(source, maxBytes: RuleFile.maxBytes)
        let file = try RuleFile(text, path: path)
        var session = try ClientSession(arguments)
        let current = try session.readRights()
        if let version = file.version, version != current.version {
            throw CommandError(
                .versionMismatch,
                "nothing was done: \(path) was made from version \(version) of the rules, and they now have version "
                    + "\(current.version); run leasehold rule list, and make your changes to its output",
                details: [("version", .decimalString(current.version))])
        }
        if !arguments.has("force") {
            guard !file.isUnexpectedlyEmpty(replacing: current) else {
                throw CommandError(
                    .forceRequired,
                    "nothing was done: \(path) contains no rules, so all clients would lose their permissions; if you want "
                        + "that, use --force")
            }
            try session.requireNoLosses(from: current, to: file.rules)
        }
        let version = try session.changeRights(.setRules(file.rules, replacing: current.version))
        // Even an empty file ends the access without TLS.
        if file.rules == current.rules, !current.areOpenWithoutTLS {
            arguments.output.warnOfNoChange("the cluster already had these rules")
        }
        for rule in file.rules { warnOfUnusualPrefix(rule.prefix, to: arguments.output) }
        try report(file.rules, version: version, to: arguments.output)
        return 0
    }

    private static func warnOfUnusualPrefix(_ prefix: String, to output: Output) {
        output.warnIfPattern(prefix: prefix)
        guard prefix.contains(" ") else { return }
        output.warn("'\(prefix)' is one prefix that contains a space; several prefixes need one rule each")
    }

    private static func report(_ rules: [RightsRule], version: UInt64, to output: Output) throws(CommandError) {
        let result = JSON.object([("rules", .number(rules.count)), ("version", .number(version))])
        try output.write(result, done: "there are \(rules.count) rules") {
            fieldTable([("rules", "\(rules.count)"), ("version", "\(version)")])
        }
    }

    static let ruleCheck = Subcommand(
        name: "rule check",
        parameters: [.required("IDENTITY"), .required("RIGHT"), .optional("NAME")],
        flags: Flag.client,
        summary: "Check whether an identity has a permission.",
        details: """
            RIGHT is read, hold, manage or backup. Exits with 77 if the identity lacks that
            permission.
            """,
        prerequisite: "as an administrator",
        example: "leasehold rule check client/worker hold jobs/nightly"
    ) { (arguments) throws(CommandError) -> Int32 in
        let words = arguments.positionals + [""]
        try rejectPattern(words[0])
        let right = try parseRight(words[1])
        var session = try ClientSession(arguments)
        let rights = try session.readRights()
        let (identity, name) = (Array(words[0].utf8), Array(words[2].utf8))
        guard unsafe rights.allows(identity.span.bytes, right, name.span.bytes) else {
            throw CommandError(.denied(identity: words[0], right, name: words[2]))
        }
        let result = JSON.object([
            ("identity", .string(words[0])), ("right", .string(right.name)), ("name", .string(words[2])),
        ])
        let done = "\(words[0]) may \(right.action(on: words[2]))"
        try arguments.output.write(result, done: done) { done + "\n" }
        return 0
    }

    static let ruleBlock = Subcommand(
        name: "rule block",
        parameters: [.required("IDENTITY")],
        flags: Flag.client,
        summary: "Block an identity, and close its connections.",
        details: """
            Use this if a key was stolen. The identity's leases last until their deadlines.
            Credentials that it has created for others remain valid, so the command lists
            them. Exits with 76 if a node does not confirm the block.
            """,
        prerequisite: "as an administrator",
        example: "leasehold rule block client/worker"
    ) { (arguments) throws(CommandError) -> Int32 in
        let identity = try parseIdentity(arguments.positionals[0])
        var session = try ClientSession(arguments)
        let before = try session.readRights()
        do throws(CommandError) { try session.changeRights(.block(identity)) } catch {
            guard error.code == .overloaded, before.blocked.count >= Limits.blockedIdentities else { throw error }
            throw CommandError(
                .overloaded,
                "there are already \(Limits.blockedIdentities) blocked identities: remove one with leasehold rule unblock"
            )
        }
        if before.hasBlocked(identity) {
            arguments.output.warnOfNoChange("\(identity) was already blocked")
        } else if !before.givesAnyRight(to: Array(identity.utf8)) {
            arguments.output.warn("\(identity) had no permissions; compare its spelling with leasehold rule list")
        }
        let index = try session.get(identity, stale: false).metadata.index
        let credentials = try session.readCredentials().filter { $0.creator == identity }.map(\.id.description)
        let nodes = try ClusterProbe.waitUntilApplied(
            index, in: session.clusterID, at: try arguments.endpoints(), within: try arguments.timeout())
        let result = JSON.object([
            ("identity", .string(identity)), ("blocked", .bool(true)),
            ("confirmed_nodes", .array(nodes.applied.map { .number($0.rawValue) })),
            ("unconfirmed_nodes", .array(nodes.missing.map { .number($0.rawValue) })),
            ("created_credentials", .array(credentials.map { .string($0) })),
        ])
        try arguments.output.write(result, done: "\(identity) is blocked") {
            let applied = nodes.applied.map(\.description).joined(separator: ", ")
            var fields = [
                ("identity", identity), ("blocked", "yes"),
                ("enforced", nodes.applied.isEmpty ? "no node has confirmed it" : "by node \(applied)"),
            ]
            if !nodes.missing.isEmpty {
                let missing = nodes.missing.map(\.description).joined(separator: ", ")
                fields.append(("not confirmed", "by node \(missing)"))
            }
            if !credentials.isEmpty {
                fields.append(
                    ("credentials created", "\(credentials.joined(separator: ", ")); see leasehold credential list"))
            }
            return fieldTable(fields)
        }
        guard nodes.isComplete else { throw .unconfirmed("\(identity) is blocked", by: nodes.missing) }
        return 0
    }

    static let ruleUnblock = Subcommand(
        name: "rule unblock",
        parameters: [.required("IDENTITY")],
        flags: Flag.client,
        summary: "Unblock an identity.",
        prerequisite: "as an administrator",
        example: "leasehold rule unblock client/worker"
    ) { (arguments) throws(CommandError) -> Int32 in
        let identity = try parseIdentity(arguments.positionals[0])
        var session = try ClientSession(arguments)
        let before = try session.readRights()
        try session.changeRights(.unblock(identity))
        if !before.hasBlocked(identity) {
            arguments.output.warnOfNoChange("\(identity) was not blocked; leasehold rule list shows who is")
        }
        let result = JSON.object([("identity", .string(identity)), ("blocked", .bool(false))])
        try arguments.output.write(result, done: "\(identity) is not blocked") {
            fieldTable([("identity", identity), ("blocked", "no")])
        }
        return 0
    }
}

extension ClusterRights {
    fileprivate func hasBlocked(_ identity: String) -> Bool { blocked.contains { $0 == identity } }
}

extension ClientSession {
    /// How often a rule is added while other administrators change the rules.
    private static var maxAddAttempts: Int { 20 }

    /// Adds a rule unless it exists. Returns all rules, and their version.
    fileprivate mutating func add(_ rule: RightsRule, warningTo output: Output) throws(CommandError) -> (
        rules: [RightsRule], version: UInt64
    ) {
        var attempts = 0
        while true {
            let current = try readRights()
            if attempts == 0, current.hasBlocked(rule.identity) {
                output.warn("\(rule.identity) is blocked, so no rule applies to it; see leasehold rule unblock")
            }
            if current.rules.contains(rule) {
                output.warnOfNoChange("the rule already exists")
                return (current.rules, current.version)
            }
            let rules = current.rules + [rule]
            try requireWithinLimits(rules, context: "nothing was done")
            // The first rule restricts the clients without TLS.
            if current.areOpenWithoutTLS { try requireNoLosses(from: current, to: rules) }
            do { return (rules, try changeRights(.setRules(rules, replacing: current.version))) } catch {
                attempts += 1
                guard error.code == .versionMismatch, attempts < Self.maxAddAttempts else { throw error }
            }
        }
    }

    mutating func readRights() throws(CommandError) -> ClusterRights {
        let answer = try perform { (core, now) throws(SubmissionError) in try core.getRights(now: now) }
        guard case .rights(let rights) = answer else { throw Self.unexpectedAnswerError(answer) }
        return rights
    }

    /// Throws if live holders would lose the permission for their leases by these rules.
    fileprivate mutating func requireNoLosses(
        from current: ClusterRights, to rules: [RightsRule]
    ) throws(CommandError) {
        // Without an identity, nobody can set rules, and the answer says so.
        guard DialCertificates.folder != nil else { return }
        var affected = AffectedHolders(changing: current, to: rules)
        var after = ""
        while true {
            resetDeadline()
            let answer = try list("", after: after, stale: false, wantsIdentities: true)
            affected.add(answer)
            guard answer.page.hasMore, let last = answer.page.leases.last else { break }
            after = last.name
        }
        if let error = affected.error { throw error }
    }

    /// Changes the rights, and returns the version of the rules.
    @discardableResult
    mutating func changeRights(_ change: RightsChange) throws(CommandError) -> UInt64 {
        verificationCommand = "leasehold rule list"
        let answer = try perform { (core, now) throws(SubmissionError) in
            try core.submit(.changeRights(change), now: now)
        }
        if case .outcome(.rightsUnchanged) = answer {
            throw CommandError(
                .versionMismatch, "nothing was done: another administrator has changed the rules meanwhile; try again")
        }
        guard case .outcome(.rightsChanged(let version)) = answer else { throw Self.unexpectedAnswerError(answer) }
        return version
    }
}
