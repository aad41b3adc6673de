internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdReplica
internal import LeaseholdSystem
internal import LeaseholdWire

/// Runs a node: the sockets, files and clocks around a ``Replica``.
///
/// A single thread works in turns. It waits for events, reads each ready connection once, reads the clock, passes the
/// events to the replica, performs its effects, and writes to each connection once. All decisions are made by the
/// replica.
package struct Server: ~Copyable {
    var loop: ConnectionLoop
    var replica: Replica
    var disk: DiskDriver
    let signals: SignalQueue
    /// Outgoing connections that are not established yet, with their nodes.
    var dialing: [(connection: ConnectionID, node: DialTarget, address: String)] = []
    /// Nodes for which no connection attempt could be started.
    var failedDials: [DialTarget] = []
    /// The node's certificates. Nil without TLS.
    var certificates: CertificateStore?
    let publishHTTPCertificates: (@Sendable (HTTPCertificates) -> Void)?
    let acceptsPlaintext: Bool
    /// Never while a check is in progress.
    var nextCertificateCheck = MonotonicTime.zero
    /// Credentials of new clients, which are hashed after all effects were performed.
    var credentials: [(connection: ConnectionID, secret: [UInt8])] = []
    var refusalLog = RefusalLog()
    let takeRefusedClients: (@Sendable () -> RefusedClients)?
    let backupProblem: (@Sendable () -> Problem?)?
    let readHTTPLoad: (@Sendable () -> PortLoad)?
    var audit: AuditWriter?
    private let clusterReceiver: (@Sendable (ClusterID) -> Void)?
    /// The ID that was last passed to ``clusterReceiver``.
    private var publishedCluster: ClusterID?
    private let readinessReceiver: (@Sendable (MonotonicTime) -> Void)?
    private let stateBytesReceiver: (@Sendable (Int) -> Void)?
    /// The time that was last passed to ``readinessReceiver``.
    private var readyUntil = MonotonicTime.zero
    private let metricsReceiver: (@Sendable (MetricsPage) -> Void)?
    /// When the metrics are published next.
    private var nextMetrics = MonotonicTime.zero
    var files: WatchedFiles
    private var isListening = true
    var stopReason: StopReason?
    var stopRequestCount = 0
    let signalPolicy: SignalPolicy
    let log = EventLogWriter()

    enum Tag {
        static let clients = 0
        static let peers = 1
        static let disk = 2
        static let signals = 3
        static let files = 4
    }

    /// With room for fewer clients, the node warns at its start, unless the operator has chosen the limit.
    private static let usualClients = 10_000
    /// The output limit for a connection to a peer, in bytes: a full replication window.
    static let maxPeerOutputBytes = 32 << 20
    static var peerLimits: ConnectionLimits { ConnectionLimits(maxOutputBytes: maxPeerOutputBytes) }

    /// Runs a node. Returns after it was asked to stop.
    package static func run(_ configuration: ServerConfiguration) throws(ServerError) {
        var server = try open(configuration)
        EventLogWriter.flush()
        ServiceNotification.ready.send()
        try server.runLoop()
    }

    private init(
        _ loop: consuming ConnectionLoop, _ replica: consuming Replica, _ disk: consuming DiskDriver,
        _ signals: consuming SignalQueue, _ audit: AuditWriter?, _ files: WatchedFiles,
        _ configuration: ServerConfiguration
    ) {
        self.loop = loop
        self.replica = replica
        self.disk = disk
        self.signals = signals
        certificates = configuration.certificates
        publishHTTPCertificates = configuration.publishHTTPCertificates
        self.audit = audit
        acceptsPlaintext = configuration.acceptsPlaintext
        clusterReceiver = configuration.publishCluster
        readinessReceiver = configuration.publishReadiness
        stateBytesReceiver = configuration.publishStateBytes
        metricsReceiver = configuration.publishMetrics
        takeRefusedClients = configuration.takeRefusedClients
        backupProblem = configuration.backupProblem
        readHTTPLoad = configuration.readHTTPLoad
        self.files = files
        signalPolicy = SignalPolicy(hasTerminal: SignalPolicy.dependsOnTerminal)
    }

    private static func open(_ configuration: ServerConfiguration) throws(ServerError) -> Server {
        let certificates = configuration.certificates
        let lock = try FileWatchdog.watch(.data, at: configuration.directory) { () throws(ServerError) in
            try Self.lock(configuration.directory)
        }
        // Open the ports before reading the journal, so that a conflict is reported at once.
        let clientListener = try listener(at: configuration.clientEndpoint)
        let peerListener = try listener(at: configuration.peerEndpoint)
        // Signals that arrive while the journal is being read are handled afterwards.
        let signals: SignalQueue
        do throws(SystemError) { signals = try SignalQueue(SignalPolicy.handled) } catch {
            throw .ioError("\(error)")
        }
        // Reserve descriptors for the journal. Without them, the node would have to exit.
        let openableClients = ReplicaLimits.clientConnections(
            descriptors: CurrentProcess.raiseDescriptorLimit() - configuration.reservedDescriptors)
        let maxClients = min(
            openableClients,
            configuration.maxClients ?? ReplicaLimits.clientConnections(memoryBytes: CurrentProcess.memoryQuota()))
        let maxAccepted = maxClients + ReplicaLimits.refusedConnections
        var configuration = configuration
        configuration.replica.maxClientConnections = maxClients
        if maxClients == openableClients, maxClients < configuration.maxClients ?? ReplicaLimits.clientConnections {
            configuration.replica.clientLimitSource = "its limit on file descriptors (ulimit -n, LimitNOFILE)"
            // That share was chosen for a higher limit.
            if configuration.replica.maxConnectionsPerIdentity ?? 0 > ReplicaLimits.defaultShare(of: maxClients) {
                configuration.replica.maxConnectionsPerIdentity = nil
            }
        } else if configuration.maxClients == nil, maxClients < ReplicaLimits.clientConnections {
            configuration.replica.clientLimitSource = "its memory (see --max-clients)"
        }
        let audit = try FileWatchdog.watch(.audit, at: configuration.auditFile) { () throws(ServerError) in
            try auditFile(configuration.auditFile)
        }
        let replica = try recover(configuration, lock.directory, audit?.position)
        let id = replica.isInitialized ? "\(replica.configuration.id)" : "without an ID yet,"
        let isDirectoryLocked = lock.isDirectoryLocked
        do throws(SystemError) {
            let disk = try DiskDriver(lock)
            var loop = try ConnectionLoop(maxConnections: maxAccepted + ReplicaLimits.peerConnections)
            let acceptsPlaintext = configuration.acceptsPlaintext
            try loop.listen(
                clientListener, tag: Tag.clients, maxConnections: maxAccepted,
                security: security(of: Tag.clients, certificates, acceptsPlaintext: acceptsPlaintext), isShared: true)
            try loop.listen(
                peerListener, tag: Tag.peers, limits: peerLimits, maxConnections: ReplicaLimits.peerConnections,
                security: security(of: Tag.peers, certificates, acceptsPlaintext: acceptsPlaintext))
            try loop.watch(disk.wakeUp, tag: Tag.disk)
            try loop.watch(signals, tag: Tag.signals)
            let files = try WatchedFiles(configuration)
            try loop.watch(files.wakeUp, tag: Tag.files)
            let writer = try audit.map { (file) throws(SystemError) in try AuditWriter(file, wakeUp: files.wakeUp) }
            var server = Server(loop, replica, disk, signals, writer, files, configuration)
            server.reportProtection(isUnprotected: configuration.isUnprotected)
            server.log.write(
                LogLine(
                    .info, "serving",
                    "node \(id) clients \(configuration.clientEndpoint) peers "
                        + "\(configuration.peerEndpoint) data \(configuration.directory)\(tlsNote(certificates))"))
            if openableClients < configuration.maxClients ?? usualClients {
                let message =
                    "at most \(maxClients) clients can connect, because the limit on file descriptors is too low; "
                    + "raise LimitNOFILE, or ulimit -n"
                server.log.write(LogLine(.warning, "few_descriptors", message))
            }
            if !isDirectoryLocked {
                server.log.write(
                    LogLine(
                        .warning, "directory_not_lockable",
                        "this file system cannot lock directories: only the lock file protects the data directory"))
            }
            return server
        } catch { throw .ioError("\(error)") }
    }

    private static func tlsNote(_ certificates: CertificateStore?) -> String {
        guard let certificates, let version = try? TLSLibrary.load() else { return "" }
        return " tls until \(calendarTime(certificates.validUntil, separator: "T"))Z with \(version)"
    }

    private static func recover(
        _ configuration: ServerConfiguration, _ locked: Directory, _ auditPosition: AuditPosition?
    ) throws(ServerError) -> Replica {
        var directory = DataDirectory(locked)
        var replica = configuration.replica
        replica.auditPosition = auditPosition
        FileWatchdog.watch(.data, at: locked.path) {
            replica.declaration.hints = DirectoryWatch.readHints(in: locked.path)
            // Use the size of the volume, not its free space: a disk that is full now may have space again in a minute.
            if let bytes = try? FileSystem.size(ofVolumeAt: locked.path) { replica.fitDisk(bytes: bytes) }
        }
        let inUse: String
        do throws(JournalError) {
            guard let segment = try directory.segmentLockedElsewhere() else {
                return try Replica.open(replica, disk: &directory, seed: try seed(), now: SystemClocks.now)
            }
            inUse = segment
        } catch {
            guard case .disk(let failure, _, _) = error, failure.reason == .outOfSpace else {
                throw ServerError(error, in: locked.path)
            }
            throw .ioError("\(error). \(advice(forFullDisk: replica, bytes: directory.availableBytes() ?? 0))")
        }
        throw .directoryLocked("\(locked.path)/\(inUse) is in use by another process")
    }

    /// Returns advice for the operator if the volume is too small to start.
    private static func advice(forFullDisk replica: ReplicaConfiguration, bytes: Int) -> String {
        let fitting = ReplicaConfiguration.snapshotLogBytes(fitting: bytes)
        let space = "The data directory can use \(bytes) bytes"
        guard fitting < replica.snapshots.logBytes else {
            return "\(space). Free some space on the volume, at least \(4 * (replica.segmentBytes ?? 1 << 20)) bytes"
        }
        return
            "\(space), which is too little for --snapshot-log \(replica.snapshots.logBytes). "
            + "Use --snapshot-log \(fitting), or free some space on the volume"
    }

    /// Creates the data directory if needed, and locks it.
    private static func lock(_ directory: String) throws(ServerError) -> DirectoryLock {
        SignalQueue.ignoreBrokenPipes()
        do throws(SystemError) {
            // The parent of an existing directory may be unreadable, so that it cannot be synchronized.
            if try FileSystem.kind(of: directory) != .directory { try FileSystem.makeDirectoryDurably(directory) }
        } catch {
            throw .ioError("\(directory): \(error)")
        }
        do throws(DirectoryLockError) { return try DirectoryLock(directory) } catch {
            if case .alreadyLocked = error { throw .directoryLocked(error.description) }
            throw .ioError(error.description)
        }
    }

    static func seed() throws(JournalError) -> UInt64 {
        do throws(SystemError) { return try SystemRandom.next() } catch {
            throw .disk(DiskError(error), call: "getrandom", file: "")
        }
    }

    private static func listener(at endpoint: Endpoint) throws(ServerError) -> Listener {
        do throws(ListenError) { return try Listener(at: endpoint) } catch {
            if case .addressInUse = error { throw .addressInUse(error.description) }
            throw .ioError(error.description)
        }
    }

    private mutating func runLoop() throws(ServerError) {
        var events: [LoopEvent] = []
        // The first turn connects to the peers.
        replica.endTurn(now: SystemClocks.now)
        performEffects()
        while stopReason == nil {
            let deadline = hasResultsToReport ? .zero : min(replica.deadline, nextMetrics, nextCertificateCheck)
            do throws(SystemError) { try loop.wait(until: deadline, into: &events) } catch {
                throw .ioError("\(error)")
            }
            // Read the clock after receiving the data, so that no timestamp is older than its event.
            let now = SystemClocks.now
            replica.holders.beginTurn(loop.overload, now: now.monotonic)
            for event in events { handleLoopEvent(event, now) }
            deliverDiskCompletions(now)
            if now.monotonic >= nextMetrics { reportRefusedClients(now) }
            if let notice = loop.takeThrottledNotice(now: now.monotonic) { log.write(.connectionsThrottled(notice)) }
            startFileChecks(now)
            try restartIfRestored()
            replica.endTurn(now: now)
            stopListeningIfStopping()
            publishCluster()
            performEffects()
            publishReadiness()
            if now.monotonic >= nextMetrics { publishMetrics(now) }
        }
        loop.flush()
        flushFiles()
        try throwStopReason()
    }

    private mutating func stopListeningIfStopping() {
        guard isListening, stopRequestCount > 0, !replica.acceptsConnections else { return }
        isListening = false
        loop.stopListening()
    }

    private mutating func publishCluster() {
        let cluster = replica.cluster
        if exchange(&publishedCluster, with: cluster) != cluster { clusterReceiver?(cluster) }
    }

    private mutating func publishReadiness() {
        guard let readinessReceiver else { return }
        let until = replica.readyUntil
        guard exchange(&readyUntil, with: until) != until else { return }
        stateBytesReceiver?(replica.machine.stateBytes + replica.machine.historyBytes)
        readinessReceiver(until)
    }

    /// The node publishes its metrics at its own pace, so that requests for them cannot delay it.
    private mutating func publishMetrics(_ now: TimeReading) {
        nextMetrics = metricsReceiver == nil ? .never : now.monotonic + .seconds(1)
        guard let metricsReceiver else { return }
        var page = MetricsPage()
        replica.writeMetrics(to: &page, now: now)
        disk.writeMetrics(to: &page)
        if let bytes = files.directory.freeBytes {
            page.addGauge("leasehold_disk_free_bytes", "Free space on the volume of the data directory.", bytes)
        }
        certificates?.writeMetrics(to: &page)
        loop.writeMetrics(to: &page, prefix: "leasehold_client")
        metricsReceiver(page)
    }

    /// Throws an error if the node has not stopped on request.
    private func throwStopReason() throws(ServerError) {
        switch stopReason {
        case nil, .requested: return
        case .startOver(let next): try startOver(with: next)
        case .withdraw(let fault, let incarnation): try withdraw(for: fault, of: incarnation)
        case .diskFailed(let message): throw .ioError("in \(files.directoryWorker.path), \(message)")
        case .directoryReplaced(let message): throw .directoryReplaced(message)
        case .journalCorrupt(let message): throw .journalCorrupt(message)
        case .programTooOld(let message): throw .notSupported(message)
        }
    }
}
