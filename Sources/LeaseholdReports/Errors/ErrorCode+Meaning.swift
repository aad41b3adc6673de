package import LeaseholdBase

/// The texts of the manual's page "Error codes", in Markdown.
extension ErrorCode {
    /// What the error means, and what to do about it.
    package var meaning: String {
        switch self {
        case .addressInUse: "Another process listens there, often the same node started twice"
        case .alreadyDone: "This run of a [scheduled job](../use/scheduled-jobs.md) has already succeeded. Skip it"
        case .alreadyExists: "Lease API of Kubernetes: the object exists. Read it, and update it"
        case .attemptsExhausted:
            """
            This run of a [scheduled job](../use/scheduled-jobs.md) has used all its attempts. Remove the cause, and \
            force a run
            """
        case .bearerTokenUnknown: "There is no such credential, or it was revoked. See `leasehold credential list`"
        case .bodyTooLong: "The body has more than 64 KiB"
        case .budgetExceeded: "Too few members of the service are up. Try again later, or use `--wait`"
        case .budgetInvalid:
            "This disruption budget would refuse every acquire or none, or its service is the lease itself"
        case .cancelled: "The caller has cancelled the call"
        case .capacityMismatch: "Members of a service and other claims cannot use the same name. Use another name"
        case .certificateInvalid:
            """
            A certificate folder, or a file with a credential, cannot be used. The message names the file and what \
            is wrong
            """
        case .changeInProgress: "Another change of the nodes is in progress. Try again later"
        case .claimUnknown: "There is no such claim, or it belongs to another identity"
        case .clientLimitReached:
            """
            The client has reached `maxConcurrentRequests` or `maxLeases`, and the call has waited for its whole \
            timeout
            """
        case .clusterRolledBack:
            """
            The cluster has granted this client a token that is not above an earlier one, so it has lost writes. The \
            client accepts no lease from it until an operator has used `leasehold backup restore`. See [Back up \
            and restore](../operate/backup-and-restore.md#two-histories)
            """
        case .commandNotFound: "`run`: there is no such file, or none on the `PATH`"
        case .commandNotRunnable: "`run`: the file exists, but cannot be executed"
        case .crossOrigin: "A page of another site cannot change leases"
        case .deadlock:
            """
            A surrounding `leasehold run` or lease block holds the lease, so the call would wait for itself. Leave \
            the name out of the inner one
            """
        case .denied:
            """
            No rule allows it, or it needs an administrator. The message says who lacks which right, what the client \
            may read, and the command that gives the right
            """
        case .directoryLocked: "Another process uses the data directory"
        case .directoryReplaced:
            "The data directory was deleted, moved or replaced while the node used it. Let one process use it"
        case .diskLow: "The disks of a majority are full. Free space"
        case .ended:
            "The claim has ended. Acquire the lease again. For `run`: the lease was lost, and the command was stopped"
        case .headerTooLong: "The header has more than 16 KiB or 100 fields"
        case .held: "Another client holds the lease. Try again later, or use `--wait`"
        case .holderInvalid: "The same for the label of the holder"
        case .hostUnknown: "Use an IP address, or start the server with `--http-host NAME`"
        case .internal: "An error in the program. The request may have taken effect. Keep the log, and report it"
        case .ioError:
            """
            A file cannot be read or written, or another system call has failed. For a node: start it again, and \
            replace the disk if it fails again
            """
        case .journalCorrupt: "A journal file is damaged. Keep the directory, and replace the node"
        case .keyReused: "The `Idempotency-Key` or the request ID was used for another request"
        case .levelUnsupported:
            """
            A node's program is too old for this cluster or for `node raise-level`, or the node is not connected. Upgrade \
            or start it
            """
        case .losesHolders: "The new rules take leases from live holders. Add rules for them, or use `--force`"
        case .losesQuorum: "The change would leave no majority. Start the missing nodes first"
        case .lost: "A library has lost the lease. Stop the work, and acquire the lease again"
        case .malformed: "The request is not valid HTTP, or a node cannot decode it. Use matching versions"
        case .maxHoldExceeded:
            "`run`: the command was ended after `--max-hold`. Find out why it took so long, or raise the limit"
        case .memberRefused: "The change does not fit the current nodes. The message has the reason"
        case .memberUnknown: "No such node. See `leasehold node list`"
        case .methodNotAllowed: "`Allow` has the methods of this path"
        case .nameInvalid: "A lease name has 1 to 255 bytes of UTF-8 without control characters"
        case .nameReserved:
            "Only clients of Kubernetes and Consul acquire names under `k8s/` and `consul/`. Choose another name"
        case .noQuorum: "No majority follows a leader. Start or connect the unreachable nodes"
        case .notCaughtUp: "The learner does not have the whole log yet. Wait, or start it"
        case .notFound: "There is no such path or record"
        case .notReady:
            """
            The node runs, but knows no leader, is behind or is stopping. Wait, or read its log. With a new \
            credential: try again. For `init`: the message names the condition
            """
        case .notSupported: "A node runs an older version, or a newer version wrote the data. Upgrade the older one"
        case .notWaiting: "The target of the transfer does not wait for the lease. See `leasehold get --wide`"
        case .outcomeUnknown:
            """
            An attempt got no answer: it may have happened, or may still happen. Check with the command that the \
            message names
            """
        case .overloaded: "A limit is reached. Try again after a moment"
        case .partitionCountMismatch:
            """
            The [partition group](../use/partitions.md) has another number of partitions. Use that, or stop all its \
            workers first
            """
        case .processesHidden:
            """
            `run` cannot find or end all processes of a command here. See [Run \
            commands](../use/running-commands.md#hidden-processes)
            """
        case .quarantined:
            """
            The cluster was restored from a backup and grants no leases yet. See [Back up and \
            restore](../operate/backup-and-restore.md)
            """
        case .quotaExceeded: "The quota of a prefix is used up. End some claims, delete records, or raise the quota"
        case .recordTooLong: "A record has at most 16 KiB"
        case .requestExpired: "The request is older than the cluster remembers. Make a new one"
        case .requestTimeout: "The request was not complete after 30 s"
        case .snapshotCorrupt: "A snapshot is damaged. Use another backup; for a node, replace it"
        case .snapshotGone: "The node replaced its snapshot during the transfer. Save again"
        case .snapshotInProgress: "The node is writing a snapshot. Save again later, or from another node"
        case .staleToken: "`check`: the token belongs to no current holder. Refuse the request that carries it"
        case .stateFull:
            """
            The [state](limits.md#the-size-of-the-state), or this identity's half of it, is full. Release leases, \
            delete records, or raise `state-bytes`
            """
        case .stopped: "The client was stopped"
        case .tlsNotSpoken: "The node does not use TLS. Leave out `--tls`, or start the node with it"
        case .tlsRequired:
            """
            The node accepts only TLS, or a credential would be sent unencrypted: use `--tls DIR` or `https://`. \
            For `serve`: an address that others can reach needs `--tls DIR` or `--insecure`
            """
        case .tlsUnavailable: "OpenSSL cannot be loaded. Install the package that the message names"
        case .tooManyConnections: "The server has reached its limit of connections: see [Limits](limits.md)"
        case .tooManyNames: "`withLeases` got more than 100 names"
        case .transferBlocked:
            """
            The capacity of the target does not allow the other holders, or an earlier waiter has a smaller one. \
            Release the lease instead
            """
        case .transferFailed:
            "The other node did not take over leadership in time, but may still do so. See `leasehold status`"
        case .ttlOutOfRange: "Use a TTL that the cluster allows. The message names the range"
        case .unauthenticated:
            """
            The cluster refuses your identity. The message has the reason, such as an expired certificate, an \
            unknown or expired credential, or a block
            """
        case .unhealthy:
            """
            `status --check` has found a [problem](../operate/monitoring.md#problems) in a cluster with a leader. \
            Each problem names the next step
            """
        case .unreachable: "No leader was reached. `leasehold status` shows which nodes answer"
        case .unrecognized:
            """
            A newer node has sent an error that this program does not know. It keeps the class that the node has \
            sent. Upgrade this program
            """
        case .untrustedNode:
            """
            The certificate of the node is of another CA or another node, or has expired. Check `--endpoints` and \
            `--tls`
            """
        case .uriTooLong: "The request line has more than 16 KiB"
        case .usage: "The command line, a parameter or a setting is wrong. The message says where"
        case .valueTooLong: "A value has at most 4 KiB"
        case .versionMismatch: "The record or the rules have another version. Read them again"
        case .versionRequired:
            """
            A write of a record needs the claim of its holder or a version, and both if the lease is shared: \
            [Records](../use/records.md). Over HTTP, send `If-Match` or `If-None-Match`
            """
        case .versionTooLarge:
            "Lease API of Kubernetes: the resource version does not exist yet. List again without one"
        case .wrongCluster: "The server belongs to another cluster than `Leasehold-Cluster` names"
        case .wrongIdentity:
            """
            The directory or the endpoint belongs to another node or cluster, or the directory lost its data. For \
            `init`: an empty node has seen a cluster
            """
        }
    }

    /// The keys that the error has in JSON besides `error`, `class` and `message`.
    package var furtherKeys: String {
        switch self {
        case .alreadyDone: "`occurrence` `holder` `token` `claim` `granted_at_ms` `ended_at_ms`"
        case .attemptsExhausted: "`occurrence` `attempts`"
        case .budgetExceeded: "`service` `available` `expected`"
        case .deadlock: "`name`"
        case .ended: "`reason`; `run` also `by` `note` `last_attempt`"
        case .held: "`name` `holder` `token` `remaining_ms`"
        case .losesHolders: "`holder_count` `holders` (`name` `claim` `identity`)"
        case .noQuorum: "`problems`"
        case .outcomeUnknown: "`name` `request` for an acquire"
        case .partitionCountMismatch: "`partition_count`"
        case .quarantined: "`remaining_ms`"
        case .unhealthy: "`problems`"
        case .versionMismatch: "`version`, if it is known"
        default: ""
        }
    }
}
