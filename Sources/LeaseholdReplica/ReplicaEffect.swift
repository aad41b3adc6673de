package import LeaseholdBase
package import LeaseholdJournal

/// An action for the driver. Effects are performed in order.
package enum ReplicaEffect: Sendable {
    /// Send these bytes of ``Replica/outgoing`` on a connection. Ignore it if the connection has ended.
    case send(ConnectionID, Range<Int>)
    /// Send what is queued on a connection, then close it.
    case close(ConnectionID)
    /// Let this many bytes be queued on a connection before it is closed, because it carries channels.
    case raiseOutputLimit(ConnectionID, bytes: Int)
    /// Hash the credential in these bytes of ``Replica/outgoing`` with SHA-256, and report the result with
    /// ``Replica/credentialHashed(_:_:)``. If the network could have read the credential, or there is no OpenSSL, report
    /// ``Replica/credentialRefused(_:_:_:)``. The credential has arrived over ``Replica/transport(of:)``.
    case hashCredential(ConnectionID, Range<Int>)
    /// Write to the operator's log that a client was refused, with its address. Any client can cause this, so limit the
    /// number of lines.
    case logRefusal(ConnectionID, String)
    /// Connect to a node, and report the result with `dialed` or `dialFailed`.
    case dial(DialTarget, address: String)
    /// Read or write the journal's files. Send what is queued for peers before a sync that blocks.
    case disk(DiskEffect)
    /// Call `SeenCluster.record(_:on:)`, and stop the node if that fails. Happens once in an empty data directory.
    case recordSeenCluster(ClusterID)
    /// Write a line to the operator's log.
    case log(LogLine)
    /// Perform the effects before this one, then end the process.
    case stop(StopReason)
}

/// The node that a dial is meant for.
package enum DialTarget: Hashable, Sendable, CustomStringConvertible {
    /// The node with this ID, for consensus.
    case member(NodeID)
    /// The declared node with this peer address, whatever its ID is.
    case declared(String)

    package var description: String {
        switch self {
        case .member(let id): "node \(id)"
        case .declared(let name): "node \(name)"
        }
    }
}

/// The severity of a log line.
package enum LogLevel: String, Sendable {
    /// A normal event.
    case info
    /// Something that an operator should look at.
    case warning
    /// Something that needs an operator now: the node stops, does not start, or cannot serve.
    case error
}

/// A line of the operator's log.
package struct LogLine: Sendable {
    package var level: LogLevel
    /// The stable name of the event, in snake case.
    package var event: String
    /// The details, for people.
    package var message: String

    package init(_ level: LogLevel, _ event: String, _ message: String) {
        self.level = level
        self.event = event
        self.message = message
    }
}

package enum StopReason: Error, Hashable, Sendable {
    /// A stop was requested, and the node has transferred its leadership and closed the journal.
    case requested
    /// A declared node continues with another data directory. The driver calls ``Replica/stage(_:on:_:seed:)``, and
    /// starts the node again.
    case startOver(NextDirectory)
    /// A declared node leaves consensus. The driver calls `DirectoryFault.record(for:on:)`, and starts the node again.
    case withdraw(DirectoryFault, Incarnation)
    /// A write or a sync failed. Nothing from this process can be trusted to be durable any more (trap 42).
    case diskFailed(String)
    /// The data directory was deleted, replaced, or taken over by another process.
    case directoryReplaced(String)
    /// The cluster uses commands of a later version of this program.
    case programTooOld(String)
    /// The journal cannot be read back as it was written.
    case journalCorrupt(String)
}
