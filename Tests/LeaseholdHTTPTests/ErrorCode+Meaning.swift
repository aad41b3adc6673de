import LeaseholdBase

/// The texts of the manual's page "Error codes", in Markdown.
extension ErrorCode {
    /// What the error means, and what to do about it.
    var meaning: String {
        switch self {
        case .alreadyDone: "This run of a [scheduled job](../use/scheduled-jobs.md) has already succeeded. Skip it"
        case .attemptsExhausted:
            """
            This run of a [scheduled job](../use/scheduled-jobs.md) has used all its attempts. Fix the cause, and \
            start the job without an attempt limit
            """
        case .backupInterrupted: "The node replaced its snapshot during the download. Save the backup again"
        case .budgetExceeded: "Too few members of the service are up. Try again later, or use `--wait`"
        case .cancelled: "The caller has cancelled the call"
        case .capacityMismatch: "Members of a service and other claims cannot use the same name. Use another name"
        case .certificateInvalid:
            "A certificate directory or a credential file cannot be used. The message names the file and the problem"
        case .claimUnknown: "There is no such claim, or it belongs to another identity"
        case .clientLimitReached: "The client stayed at `maxConcurrentRequests` or `maxLeases` until the call timed out"
        case .clusterRolledBack:
            """
            The cluster has lost writes: it granted this client a token that is not higher than an earlier one. The \
            client accepts no lease from this cluster until an operator runs `leasehold backup restore`. See [Back up \
            and restore](../operate/backup-and-restore.md#two-histories)
            """
        case .commandNotFound: "`run`: the command does not exist, or is not on the `PATH`"
        case .commandNotRunnable: "`run`: the file exists, but cannot be executed"
        case .corrupt:
            """
            A journal file, a snapshot or a backup is damaged. If it is a node's data, keep the directory and replace \
            the node. If it is a backup, use another one
            """
        case .deadlock:
            """
            A surrounding `leasehold run` or lease block holds the lease, so the call would wait for itself. Remove \
            the name from the inner call
            """
        case .denied:
            """
            No rule allows the request, it needs an administrator, or a web page of another origin sent it. The \
            message names the missing permission and the command that grants it
            """
        case .directoryReplaced:
            """
            The data directory was deleted, moved or replaced while the node used it. Make sure that only one process \
            uses the directory
            """
        case .diskLow: "The disks of a majority of the nodes are full or nearly full. Free some space"
        case .forceRequired:
            """
            The change would leave no quorum, or the new rules would take leases from live holders. Start the missing \
            nodes, add rules for the holders, or use `--force`. A `revoke` by prefix or identity always needs \
            `--force`, and so does a `pause` that would end sooner than the existing one
            """
        case .held:
            """
            Another client holds the lease, or the lock-delay of a former holder still blocks it. Try again later, or \
            use `--wait`
            """
        case .hostUnknown:
            """
            The server does not know the host name in the HTTP request. Use an IP address, or start the server with \
            `--http-host NAME`
            """
        case .inProgress: "A membership change, a learner's catch-up or a snapshot must finish first. Try again later"
        case .inUse: "Another process uses the address or the data directory, often the same node started twice"
        case .internal: "Leasehold has hit a bug. The request may have taken effect. Keep the log, and report the bug"
        case .ioError:
            """
            A file cannot be read or written, or another system call has failed. If a node reports this, restart it, \
            and replace the disk if the error recurs
            """
        case .keyReused: "The `Idempotency-Key` or the request ID was used for another request"
        case .lost:
            """
            The claim has ended, or the client could not renew it in time. Stop the work, and acquire the lease again. \
            `run` has terminated its command
            """
        case .malformed: "The request is not valid HTTP, or a node cannot decode it. Use matching versions"
        case .maxHoldExceeded:
            """
            `run`: the command was terminated after `--max-hold`, or its background processes outlasted it by one \
            period of the job. Find out why it took so long
            """
        case .moved: "Go and TypeScript: a rebalance has moved the partition to another worker"
        case .nameInvalid:
            """
            A lease name or holder label must have 1 to 255 bytes of UTF-8 without control characters. Names under \
            `k8s/` and `consul/` are reserved for Kubernetes and Consul clients
            """
        case .noQuorum:
            "A node has had no leader for longer than an election takes. Start or reconnect the unreachable nodes"
        case .notFound: "There is no such record, job, node, credential, group or path, or the lease has no holder"
        case .notReady:
            """
            The node is running, but has no leader, is catching up or is shutting down. Wait, or read its log. With a \
            credential that was just created, try again. For `init`, the message names the condition
            """
        case .notSupported:
            """
            A node runs an older version, or a newer version wrote the data. Upgrade the older binary. To raise the \
            level, all nodes must also be connected
            """
        case .outcomeUnknown:
            """
            An attempt got no response, or a leadership transfer did not finish in time. The request may have taken \
            effect, or may still do so. Check with the command that the message names
            """
        case .overloaded:
            """
            A [limit](limits.md) is reached, or the node is behind with renewals and refuses new claims. Try again \
            after a moment. A connection beyond the limit gets the status 503
            """
        case .partitionCountMismatch:
            """
            The [partition group](../use/partitions.md) has a different number of partitions. Use the same number, or \
            stop all workers of the group first
            """
        case .processesHidden:
            """
            `run` cannot find or end all processes of a command, because they are \
            [hidden](../use/running-commands.md#hidden-processes) or would belong to \
            [another user](../use/running-commands.md#commands-that-need-root)
            """
        case .paused:
            """
            An operator has [paused](../operate/managing-leases.md#pause-for-maintenance) the lease, and the pause \
            outlasted the call's wait. Try again later
            """
        case .quarantined:
            """
            The cluster was restored from a backup and grants no leases yet. See [Back up and \
            restore](../operate/backup-and-restore.md)
            """
        case .quotaExceeded: "The quota of a prefix is used up. End some claims, delete records, or raise the quota"
        case .requestExpired: "The request is so old that the cluster no longer remembers it. Send a new request"
        case .requestTimeout: "The server did not receive the complete request within 30 s"
        case .staleToken: "`check`: the token belongs to no current holder. Refuse the request that carries it"
        case .stateFull:
            """
            The cluster's [state](limits.md#the-size-of-the-state) is full, or this identity or the jobs have used up \
            their share of it. Remove what the message names, or raise `state-bytes`
            """
        case .stopped: "The client was closed"
        case .tlsNotEnabled: "The node does not use TLS. Omit `--tls`, or start the node with it"
        case .tlsRequired:
            """
            The node accepts only TLS, or a credential would be sent unencrypted: use `--tls DIR` or `https://`. \
            For `serve`: an address that others can reach needs `--tls DIR` or `--insecure`
            """
        case .tlsUnavailable: "OpenSSL cannot be loaded. Install the package that the message names"
        case .tooLarge:
            """
            A value has at most 4 KiB, a record 16 KiB, and the body of a request 64 KiB. A request line above 16 KiB \
            gets the status 414. A header above 16 KiB or 100 fields gets 431
            """
        case .transferRefused:
            """
            The target is not waiting for the lease, the lease would have more holders than the target's capacity \
            allows, or an earlier waiter has a smaller capacity. Release the lease instead
            """
        case .ttlOutOfRange: "The TTL is outside the cluster's limits, which the message names"
        case .unauthenticated:
            """
            Authentication has failed. The message has the reason, such as an expired certificate, an unknown or \
            expired credential, or a blocked identity
            """
        case .unhealthy:
            """
            The cluster has a leader, but `status` has found that it cannot grant leases, or `status --check` has \
            found any [problem](../operate/monitoring.md#problems). Each problem names the next step
            """
        case .unreachable:
            """
            The client reached no leader. The message has the most informative failure, such as a refused connection \
            or `too_many_connections`. `leasehold status` shows which nodes respond
            """
        case .unrecognized:
            """
            A newer node has sent an error that this client does not know. The error keeps the class that the node \
            sent. Upgrade the client
            """
        case .untrustedNode:
            """
            The node's certificate was signed by another CA, belongs to another node, or has expired. Check \
            `--endpoints` and `--tls`. If it has expired, check this machine's clock, or run `leasehold cert renew`
            """
        case .usage:
            """
            The command line, a parameter or a setting is wrong, or a change does not fit the current nodes. The \
            message says where. A wrong HTTP method gets the status 405
            """
        case .versionMismatch: "The record or the rules have changed since you read them. Read them again"
        case .versionRequired:
            """
            A write to a [record](../use/records.md) needs the holder's claim or a version, and both if the lease is \
            shared. Over HTTP, send `If-Match` or `If-None-Match`
            """
        case .wrongCluster:
            """
            An endpoint does not belong to the expected cluster, or the endpoints lead to several clusters that have \
            leaders. For `serve`: the directory belongs to another node or cluster, or lost its data. For `init`: an \
            empty node has seen a cluster
            """
        }
    }

    /// The keys that the error has in JSON besides `error`, `class` and `message`.
    var furtherKeys: String {
        switch self {
        case .alreadyDone: "`occurrence` `holder` `token` `claim` `granted_at_ms` `ended_at_ms`"
        case .attemptsExhausted: "`occurrence` `attempts`"
        case .stateFull: "`largest`: `leases`, `records`, `jobs` or `requests`"
        case .budgetExceeded: "`service` `available` `expected`"
        case .deadlock: "`name`"
        case .lost:
            "`reason`; after a revocation `by` `note`, and `remaining_ms` until its end; `run` also `last_attempt`"
        case .held: "`name` `holder` `token` `remaining_ms`"
        case .forceRequired:
            "for `revoke`: `holder_count`. For rules: `holder_count` `holders` (`name` `claim` `identity`)"
        case .noQuorum: "`problems` for `status`"
        case .outcomeUnknown: "`name` `request` for an acquire"
        case .partitionCountMismatch: "`partition_count`"
        case .paused: "`prefix` `by` `note` `paused_at_ms` `remaining_ms`"
        case .quarantined: "`remaining_ms`"
        case .staleToken: "`name` `token` `newest`"
        case .unhealthy: "`problems`"
        case .versionMismatch: "`version`, if it is known"
        case .wrongCluster: "over HTTP: `has_leader` `predecessor`"
        default: ""
        }
    }
}
