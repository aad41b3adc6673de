package import LeaseholdBase

/// The configurations of the three kinds of client. The simulator uses them too, so it tests what users run.
extension ClientConfiguration {
    /// The configuration of the Swift library.
    package static func library(
        endpoints: [String], areDefault: Bool = false, usesTLS: Bool, connectsEagerly: Bool = false
    ) -> Self {
        var configuration = Self(endpoints: endpoints)
        configuration.hasDefaultEndpoints = areDefault
        configuration.connectsEagerly = connectsEagerly
        configuration.keepsSpareConnection = usesTLS
        configuration.sendsEarlyAttempts = true
        configuration.failsWhenRefused = true
        configuration.surveysEndpoints = true
        return configuration
    }

    /// The configuration of a command, which may have probed its endpoints before.
    /// - Parameters:
    ///   - firstEndpoint: The one of the endpoints that must be dialed first.
    ///   - hasSeenSeveralClusters: Whether the probe has found several clusters at the endpoints.
    package static func command(
        endpoints: [String], areDefault: Bool = false, usesTLS: Bool, stopMargin: Nanoseconds,
        firstEndpoint: String? = nil, hasSeenSeveralClusters: Bool = false
    ) -> Self {
        let ordered = firstEndpoint.map { first in [first] + endpoints.filter { $0 != first } } ?? endpoints
        var configuration = library(endpoints: ordered, areDefault: areDefault, usesTLS: usesTLS)
        configuration.beginsAtFirstEndpoint = firstEndpoint != nil
        configuration.surveysBeforeAnyRequest = hasSeenSeveralClusters
        configuration.stopMargin = stopMargin
        return configuration
    }

    /// The configuration of an HTTP server, whose client acts for many callers.
    /// - Parameters:
    ///   - isInNode: Whether the server is part of a node, which is then the first endpoint.
    ///   - callerTTL: See ``callerTTL``.
    package static func gateway(endpoints: [String], isInNode: Bool, callerTTL: Nanoseconds) -> Self {
        var configuration = Self(endpoints: endpoints)
        configuration.trustsWatchPositions = false
        // The client gets no budget of its own for watch events, because the multiplexer has one for all clients.
        configuration.watchedBytesPerTurn = 0
        configuration.prefersLeader = true
        configuration.surveysEndpoints = true
        configuration.failsDuringOutage = true
        // The server's own node announces the new leader if the old leader freezes.
        configuration.beginsAtFirstEndpoint = isInNode
        configuration.callerTTL = callerTTL
        return configuration
    }
}
