/// The minimum activity of a fleet with all profiles (property 26). A single seed may miss anything by chance.
extension RunStatistics {
    /// From this number of seeds on, everything that is not rare is required.
    package static let minSeeds = 150
    /// From this number of seeds on, everything is required.
    package static let minSeedsForRareEvents = 1_000

    /// ``minSeeds`` seeds may miss these evaluations with a probability above one in a million.
    private static let rareEvaluations: [Int] = rareProperties.map(\.rawValue) + rareParts.map(\.rawValue)
    private static let rareProperties: [Property] = [
        .wrongClocksStepDown, .removedNodesChangeNothing, .credentialsAreCurrent, .httpClientsKeepTheirLeases,
        .freeLeasesReachHTTPClients, .powerlessIdentitiesCauseNoEntry, .membersAreNotExchangedWithoutCause,
        .leaderWithLowDiskStepsDown, .diskCopiesDoNotVote,
    ]
    private static let rareParts: [Property.Part] = [
        .credentialConnections, .credentialCommands, .progressAfterRestore,
    ]

    /// Descriptions of what this number of seeds should have included, but did not.
    package func missing(after seeds: Int) -> [String] {
        let tenth = simulatedMilliseconds / 10
        var expected: [(isThere: Bool, isRare: Bool, what: String)] = [
            (lostPackets > 0, false, "lost packets"), (retries > 0, false, "retries"),
            (diskFailures > 0, false, "disk errors"), (wrongClocks > 0, false, "wrong clocks"),
            (rejectedStaleWrites > 0, false, "rejected stale writes"),
            (expirationWatchTime >= tenth, true, "time with checked expirations"),
            (termWatchTime >= tenth, true, "time with checked terms"),
            (detectedDamage > 0, true, "detected damage"), (watchResyncs > 0, true, "resynchronized watches"),
            (excusedOverlaps > 0, true, "overlapping holds because of a wrong clock"),
        ]
        for (number, name) in Property.counters {
            expected.append((evaluations[number] > 0, Self.rareEvaluations.contains(number), "evaluations of \(name)"))
        }
        return expected.filter { !$0.isThere && seeds >= ($0.isRare ? Self.minSeedsForRareEvents : Self.minSeeds) }
            .map(\.what)
    }
}
