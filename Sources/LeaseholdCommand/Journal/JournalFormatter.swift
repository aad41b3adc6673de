internal import CommandLineToolkit
internal import LeaseModel
package import LeaseholdBase
package import LeaseholdJournal
internal import Raft

/// Formats the content of a journal.
package enum JournalFormatter {
    /// The fields of a segment, without its batches.
    static func segment(_ name: String, _ header: SegmentHeader, size: Int, marker: BatchHeader?) -> [JSON.Member] {
        [
            ("kind", .string("segment")), ("file", .string(name)), ("bytes", .number(size)),
            ("first_index", .number(header.firstIndex.rawValue)), ("first_batch", .number(header.firstBatch)),
            ("term", .number(header.term.rawValue)),
            ("voted_for", .nullable(header.votedFor.map { .number($0.rawValue) })),
            ("synced_batch", .nullable(marker.map { .number($0.number) })),
        ]
    }

    /// The fields of a batch, without its records.
    static func batch(_ header: BatchHeader, offset: Int) -> [JSON.Member] {
        [
            ("kind", .string("batch")), ("number", .number(header.number)), ("offset", .number(offset)),
            ("bytes", .number(header.payloadCount)), ("last", .number(header.lastIndex.rawValue)),
            ("last_term", .number(header.lastTerm.rawValue)), ("commit", .number(header.commitIndex.rawValue)),
        ]
    }

    /// A record in JSON. `payload` is that of an entry.
    package static func record(_ record: JournalRecord, payload: [UInt8]) -> JSON {
        switch record {
        case .hardState(let term, let votedFor):
            .object([
                ("kind", .string("hard_state")), ("term", .number(term.rawValue)),
                ("voted_for", .nullable(votedFor.map { .number($0.rawValue) })),
            ])
        case .truncation(let index):
            .object([("kind", .string("truncation")), ("after", .number(index.rawValue))])
        case .entry(let header, _):
            .object([
                ("kind", .string("entry")), ("index", .number(header.index.rawValue)),
                ("term", .number(header.term.rawValue)), ("log_time_ns", .number(header.logTime.rawValue)),
                ("wall_time_ns", .number(header.wallTime.rawValue)), ("type", .string(name(header.kind))),
                ("content", .string(content(header.kind, payload))),
            ])
        case .snapshotInstall(let mark):
            .object([
                ("kind", .string("snapshot")), ("index", .number(mark.id.lastIndex.rawValue)),
                ("term", .number(mark.id.lastTerm.rawValue)), ("bytes", .number(mark.id.byteCount)),
                ("restarts_log", .bool(mark.resetsLog)),
            ])
        case .skipped(let kind, let length):
            .object([("kind", .string("unknown")), ("number", .number(kind)), ("bytes", .number(length))])
        }
    }

    /// A record as text.
    package static func text(_ record: JournalRecord, payload: [UInt8]) -> String {
        switch record {
        case .hardState(let term, let votedFor):
            "term \(term), vote " + (votedFor.map { "for \($0)" } ?? "not given")
        case .truncation(let index): "entries after \(index) are deleted"
        case .entry(let header, _):
            "entry \(header.index) term \(header.term) at \(header.logTime.rawValue / 1_000_000)ms "
                + content(header.kind, payload)
        case .snapshotInstall(let mark):
            "snapshot \(mark.id) is valid" + (mark.resetsLog ? "; the log restarts after it" : "")
        case .skipped(let kind, let length): "record of kind \(kind), \(length) bytes, skipped"
        }
    }

    private static func name(_ kind: EntryKind) -> String {
        switch kind {
        case .empty: "empty"
        case .command: "command"
        case .membership: "membership"
        }
    }

    private static func content(_ kind: EntryKind, _ payload: [UInt8]) -> String {
        do throws(ByteDecodingError) {
            switch kind {
            case .empty: return "empty"
            case .command: return describe(try unsafe Command(decoding: payload.span.bytes))
            case .membership:
                let requester = unsafe Membership.requester(inEntry: payload.span.bytes)
                return describe(try unsafe Membership(payload: payload.span.bytes))
                    + (requester.isEmpty ? "" : "; requested by \(requester)")
            }
        } catch { return "\(payload.count) bytes that this version cannot decode" }
    }

    private static func describe(_ membership: Membership) -> String {
        let members = membership.members.map { member in
            "\(member.id)=\(member.peerAddress)/\(member.clientAddress) incarnation "
                + hexadecimal(member.incarnation.rawValue)
        }
        func list(_ nodes: [NodeID]) -> String { nodes.map(\.description).joined(separator: ", ") }
        var roles = "voters \(list(membership.voters))"
        if membership.isJoint {
            roles =
                "joint, voters of the new \(list(membership.voters)) and of the old "
                + list(membership.outgoing)
        }
        if !membership.learners.isEmpty { roles += "; learners \(list(membership.learners))" }
        return "membership of cluster \(membership.clusterID): \(roles); " + members.joined(separator: ", ")
    }

    private static func describe(_ command: Command) -> String {
        describe(command.operation) + (command.operation.kind.hasHeader ? " request \(command.header.request)" : "")
    }

    private static func describe(_ operation: Command.Operation) -> String {
        switch operation {
        case .acquire(let acquire):
            "acquire \(acquire.name) for \(acquire.holder) ttl \(formatDuration(acquire.ttl)) value "
                + "\(acquire.value.count) bytes"
                + (acquire.job.map { " once for \(printable($0.occurrence))\($0.terms.isForced ? " forced" : "")" }
                    ?? "")
        case .renew(let items): "renew " + items.map { "\($0.name) claim \($0.claimID)" }.joined(separator: ", ")
        case .release(let claim): "release \(claim.name) claim \(claim.id)"
        case .cancel(let cancel): "cancel \(cancel.name) of \(cancel.target)"
        case .update(let update):
            "update \(update.claim.name) claim \(update.claim.id) value \(update.value.count) bytes"
        case .settings(let changes):
            "settings " + changes.map { "\($0.key)=\($0.value)" }.joined(separator: " ")
        case .forceEnd(let order):
            "revoke \(order.claim.name) claim \(order.claim.id) \(order.mode) by \(order.by)"
        case .transfer(let order):
            "transfer \(order.claim.name) claim \(order.claim.id) to \(order.successor)"
        case .quota(let quota):
            "quota \(quota.prefix) " + (quota.maxClaims.map { "\($0) claims" } ?? "without limit")
        case .complete(let claim):
            "complete \(claim.name) claim \(claim.id)"
        case .writeRecord(let write):
            (write.content.map { "write \($0.count) bytes to" } ?? "delete") + " the record of \(write.name)"
                + (write.version.map { " version \($0)" } ?? "") + " claim \(write.claim)"
        case .forgetJob(let name): "forget the job \(name)"
        case .pause(let pause):
            "pause \(pause.prefix) by \(pause.by)" + (pause.duration.map { " for \(formatDuration($0))" } ?? "")
        case .resume(let prefix): "resume \(prefix)"
        case .endQuarantine: "end the quarantine"
        case .holdQuarantine(let restarts): restarts ? "restart the quarantine" : "hold the quarantine"
        case .changeRights(.setRules(let rules, _)): "set \(rules.count) rules"
        case .changeRights(.block(let identity)): "block \(identity)"
        case .changeRights(.unblock(let identity)): "unblock \(identity)"
        case .changeCredentials(.create(_, let identity, _, _)):
            "create a credential for \(identity)"
        case .changeCredentials(.revoke(let id)): "revoke credential \(id)"
        }
    }
}
