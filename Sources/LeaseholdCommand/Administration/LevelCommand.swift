package import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
package import LeaseholdReports
internal import LeaseholdWire

extension Subcommand {
    static let nodeRaiseLevel = Subcommand(
        name: "node raise-level",
        flags: Flag.client,
        summary: "Enable an upgrade's features, which prevents rollback.",
        details: """
            Raises the feature level to the highest level that all nodes support. Every
            node, including learners, must run the new version and be connected to the
            leader.

            This cannot be undone: older versions can then neither read the data nor join
            the cluster.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold node raise-level"
    ) { (arguments) throws(CommandError) -> Int32 in
        let status = try ClusterStatus.read(arguments, requiring: \.hasQuorum)
        let level = try status.levelToRequest()
        // Sent even if the level stays, so that the leader confirms it and checks the caller's right.
        var session = try ClientSession(arguments)
        session.verificationCommand = "leasehold status"
        let answer = try session.perform { (core, now) throws(SubmissionError) in
            try core.submit(.settings([SettingChange(.level, level)]), now: now)
        }
        guard case .outcome(.settingsChanged) = answer else { throw ClientSession.unexpectedAnswerError(answer) }
        let result = JSON.object([("level", .number(level)), ("previous_level", .number(status.level))])
        try arguments.output.write(result, done: "the level is \(level)") {
            level > status.level
                ? "raised the level from \(status.level) to \(level)\n"
                : "the level is \(level), and no node reports a higher one\n"
        }
        return 0
    }
}

extension ClusterStatus {
    /// The highest level that all answering nodes support. Throws if some support a higher level and others do not.
    ///
    /// The leader decides about silent nodes, because only this program may be unable to reach them.
    package func levelToRequest() throws(CommandError) -> UInt64 {
        let statuses = nodes.compactMap(\.status)
        let older = statuses.filter { $0.levels.supported <= level }
        if older.isEmpty { return statuses.map(\.levels.supported).min() ?? level }
        guard older.count < statuses.count else { return level }
        let list = older.map { "node \($0.identity.node)" }.joined(separator: ", ")
        throw CommandError(
            .notSupported,
            "nothing was done: not all nodes support level \(level + 1); upgrade \(list) first")
    }
}
