internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdSystem
internal import LeaseholdWire

/// Commands for records: small values that belong to a lease name and outlive its holders.
extension Subcommand {
    private static let conditions: [Flag] = [
        .value("claim", "CLAIM", "the holder's claim ID; required while the lease is held"),
        .value("if-version", "VERSION", "the version that the record must have; 0: it must not exist"),
    ]

    static let recordGet = Subcommand(
        name: "record get",
        parameters: [.required("NAME")],
        flags: [.boolean("raw", "print only the content, byte for byte"), .stale] + Flag.client,
        summary: "Show the record of a lease.",
        details: "Exits with 66 if the lease has no record.",
        prerequisite: "while leasehold dev runs",
        example: """
            leasehold record put imports/invoices 4711 --if-version 0
            leasehold record get imports/invoices
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        var request = RecordsRequest(name: arguments.positionals[0])
        request.isStale = arguments.has("stale")
        var session = try ClientSession(arguments)
        guard let record = try session.read(request).records.first else {
            throw CommandError(.notFound, "\(request.name) has no record; see leasehold record list")
        }
        if arguments.has("raw") {
            do throws(SystemError) { try StandardStream.output.writeAll(record.content) } catch {
                throw CommandError(error)
            }
            return 0
        }
        try arguments.output.write(.record(record)) {
            fieldTable([
                ("name", record.name), ("version", "\(record.version)"), ("ttl", record.ttlText),
                ("content", record.contentText),
            ])
        }
        return 0
    }

    static let recordList = Subcommand(
        name: "record list",
        parameters: [.optional("PREFIX")],
        flags: [.boolean("wide", "show the contents too"), .stale] + Flag.client,
        summary: "Show the versions of records whose names start with PREFIX.",
        prerequisite: "while leasehold dev runs",
        example: "leasehold record list imports/"
    ) { (arguments) throws(CommandError) -> Int32 in
        var request = RecordsRequest(prefix: arguments.positionals.first ?? "")
        (request.isStale, request.wantsContent) = (arguments.has("stale"), arguments.has("wide"))
        var session = try ClientSession(arguments)
        var records: [StoredRecord] = []
        while true {
            session.resetDeadline()
            let page = try session.read(request)
            records += page.records
            guard page.hasMore, let last = page.records.last else { break }
            request.after = last.name
        }
        let hasContent = request.wantsContent
        try arguments.output.write(.array(records.map { .record($0, hasContent: hasContent) })) {
            let columns: [Table.Column] = [.text("name"), .number("version"), .number("bytes"), .text("ttl")]
            var table = Table(columns + (hasContent ? [.text("content")] : []))
            for record in records {
                let row = [record.name, "\(record.version)", "\(record.byteCount)", record.ttlText]
                table.append(row + (hasContent ? [record.contentText] : []))
            }
            return table.text
        }
        return 0
    }

    static let recordPut = Subcommand(
        name: "record put",
        parameters: [.required("NAME"), .optional("TEXT")],
        flags: [
            .value("file", "FILE", "read the new content from this file; - is standard input"),
            .value("ttl", "TIME", "delete the record after this long without a holder; 0s: never (default unchanged)"),
        ] + conditions + Flag.client,
        summary: "Write the record of a lease, for its next holder.",
        details: """
            TEXT is the new content, at most 16 KiB. If it may begin with a dash, put it
            last, after --. To empty a record, give "" as TEXT. To read standard input, use
            --file -.

            While the lease is held, only its holder can write, with --claim. If the lease
            is free or has a capacity above 1, --if-version is required. Exits with 75 if
            another client holds the lease or the version does not match.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold record put imports/orders 4711 --if-version 0",
        synonyms: ["record set"]
    ) { (arguments) throws(CommandError) -> Int32 in
        let ttl = try arguments.duration("ttl")
        if let ttl, ttl != .zero, !Limits.recordTTL.contains(ttl) {
            throw CommandError(.usage, "--ttl takes 0s, or 1s to \(formatDuration(Limits.recordTTL.upperBound))")
        }
        return try write(arguments, content: try content(arguments), ttl: ttl)
    }

    static let recordDelete = Subcommand(
        name: "record delete",
        parameters: [.required("NAME")],
        flags: conditions + Flag.client,
        summary: "Delete the record of a lease.",
        details: "The conditions are those of leasehold record put.",
        prerequisite: "while leasehold dev runs",
        example: """
            version=$(leasehold record put imports/old done --if-version 0 -o json | sed 's/.*: "//; s/".*//')
            leasehold record delete imports/old --if-version $version
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        try write(arguments, content: nil, ttl: nil)
    }

    private static func content(_ arguments: Arguments) throws(CommandError) -> [UInt8] {
        switch (arguments.positionals.dropFirst().first, arguments.text("file")) {
        case (let text?, nil):
            // Other commands take a dash for standard input, and a checkpoint would be lost without an error.
            guard text != "-" else {
                throw CommandError(
                    .usage, "TEXT is a dash, so nothing was written; to read standard input, use --file -")
            }
            return Array(text.utf8)
        case (nil, let path?):
            let content = try RecordFile.read(path, .once)
            // A pipe is also empty if its writer has failed.
            if content.isEmpty, FileSystem.isStandardInput(path) || FileSystem.isPipe(path) {
                let source = FileSystem.isStandardInput(path) ? "standard input" : path
                throw CommandError(
                    .usage, "\(source) is empty, so nothing was written; to empty the record, give \"\" as TEXT")
            }
            return content
        default: throw CommandError(.usage, "give either TEXT or --file")
        }
    }

    private static func write(_ arguments: Arguments, content: [UInt8]?, ttl: Nanoseconds?) throws(CommandError)
        -> Int32
    {
        var write = RecordWrite(name: arguments.positionals[0], content: content, ttl: ttl)
        if arguments.text("claim") != nil { write.claim = .keep(try arguments.claimID()) }
        write.version = try arguments.integer("if-version", in: 0...Int.max).map { UInt64($0) }
        guard write.version != nil || write.claim != .none else {
            throw CommandError(
                .versionRequired,
                "give --claim if you hold the lease, otherwise --if-version: the version from leasehold record get, "
                    + "or 0 for a new record")
        }
        var session = try ClientSession(arguments)
        let version = try session.write(write)
        if content == nil, write.version == 0 { arguments.output.warnOfNoChange("\(write.name) had no record") }
        let done = "the record of \(write.name) was \(content == nil ? "deleted" : "written")"
        try arguments.output.write(.recordWritten(write.name, version: version), done: done) {
            fieldTable([("name", write.name), content == nil ? ("deleted", "yes") : ("version", "\(version)")])
        }
        return 0
    }
}

extension ClientSession {
    /// Reads one record, or a page of them.
    mutating func read(_ request: RecordsRequest) throws(CommandError) -> RecordPage {
        let timeout = remaining
        let answer = try perform { (core, now) throws(SubmissionError) in
            try core.getRecords(request, timeout: timeout, now: now)
        }
        guard case .records(let response) = answer else { throw Self.unexpectedAnswerError(answer) }
        return response.page
    }

    /// Writes or deletes a record, and returns its version.
    mutating func write(_ write: RecordWrite) throws(CommandError) -> UInt64 {
        let timeout = remaining
        verificationCommand = "leasehold record get"
        let answer = try perform { (core, now) throws(SubmissionError) in
            try core.writeRecord(write, timeout: timeout, now: now)
        }
        if case .outcome(.refused(let error)) = answer {
            throw CommandError(ErrorReport(error, ifHeld: ErrorReport.heldRecordAdvice))
        }
        guard case .outcome(.recordWritten(let version, _, _)) = answer else {
            throw Self.unexpectedAnswerError(answer)
        }
        return version
    }
}

extension StoredRecord {
    /// The content for people.
    var contentText: String { LeaseReport.text(content) ?? "base64:" + base64(content) }
    fileprivate var ttlText: String { ttl > .zero ? formatDuration(ttl) : "none" }
}
