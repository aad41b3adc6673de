import LeaseModel
import LeaseholdBase
import LeaseholdWire
import XCTest

extension FrameSamples {
    private mutating func request(
        _ operation: RequestOperation, encode: (inout [UInt8]) -> Void, matches: @escaping (RawSpan) throws -> Bool
    ) {
        let header = ClientRequestHeader(correlation: correlation, timeout: .seconds(1), operation: operation)
        add("request-\(operation.rawValue)") { bytes in
            let start = header.begin(in: &bytes, isForwardable: operation.isForwardable)
            encode(&bytes)
            FrameWriter.finish(at: start, in: &bytes)
        } matches: {
            let view = try ClientRequestView(decoding: $0)
            return (view.correlation, view.timeout, view.operation, try matches(view.body)) == (
                header.correlation, header.timeout, operation, true
            )
        }
    }

    private mutating func request<Value: Equatable>(
        _ operation: RequestOperation, _ values: [Value], _ encode: (Value, inout [UInt8]) -> Void,
        _ decode: @escaping (RawSpan) throws -> Value
    ) {
        for value in values { request(operation, encode: { encode(value, &$0) }, matches: { try decode($0) == value }) }
    }

    mutating func addRequests() throws {
        // The other commands are in the stored log, which has the same encoding.
        var renewal = Renewal(claimID: claim, name: "é", identity: "client/a")
        renewal.wantsRecord = true
        request(.command, [Command.renew([renewal])], { $0.encode(into: &$1) }, { try .init(decoding: $0) })
        var transfer = TransferRequest(target: member.id)
        transfer.source = node.node
        request(.transfer, [transfer], { $0.encode(into: &$1) }, { try .init(decoding: $0) })
        let changes = [MembershipChangeRequest(promote: [member.id], remove: [node.node], isForced: true)]
        request(.changeMembers, changes, { $0.encode(into: &$1) }, { try .init(decoding: $0) })
        let steps: [SnapshotRequest] = [.begin(atLeast: LogIndex(1)), .chunk(snapshot, offset: 2, count: 3)]
        request(.snapshot, steps, { $0.encode(into: &$1) }, { try .init(decoding: $0) })
        tag(at: Self.requestBody)
        let checks = [
            IdentityCheckRequest(.credential(try .sample(1)), needsRights: true),
            IdentityCheckRequest(.certificate(try XCTUnwrap(Identity("client/a"))), needsRights: false),
        ]
        request(.checkIdentity, checks, { $0.encode(into: &$1) }, { try .init(decoding: $0) })
        request(
            .cancelWatch, [CancelWatchRequest(watch: correlation)], { $0.encode(into: &$1) },
            { try .init(decoding: $0) })
        request(
            .followClaims, [FollowClaimsRequest(claims: [claim])], { $0.encode(into: &$1) }, { try .init(decoding: $0) }
        )
        let initializations = [InitializeRequest(), InitializeRequest(ticket: ticket)]
        request(.initialize, initializations, { $0.encode(into: &$1) }, { try .init(decoding: $0) })
    }

    mutating func addReadRequests() {
        let (claim, token, position) = (claim, token, position)
        for operation in [RequestOperation.status, .settings, .members, .rights, .readIndex] {
            request(operation, encode: { _ in }, matches: { $0.byteCount == 0 })
        }
        request(.get) {
            GetRequest.encode(name: "é", stale: true, after: claim, into: &$0)
        } matches: {
            let get = try GetRequest(decoding: $0)
            return (Text.string(get.name), get.stale, get.after) == ("é", true, claim)
        }
        for operation in [RequestOperation.list, .jobs] {
            request(operation) {
                ListRequest.encode(prefix: "a", after: "b", limit: 3, stale: true, into: &$0)
            } matches: {
                let list = try ListRequest(decoding: $0)
                return (Text.string(list.prefix), Text.string(list.after), list.limit, list.stale, list.wantsIdentities)
                    == ("a", "b", 3, true, false)
            }
        }
        request(.token) {
            TokenRequest.encode(name: "é", token: token, into: &$0)
        } matches: {
            let check = try TokenRequest(decoding: $0)
            return (Text.string(check.name), check.token) == ("é", token)
        }
        for operation in [RequestOperation.history, .queue] {
            request(operation) {
                HistoryRequest.encode(name: "é", into: &$0)
            } matches: {
                let history = try HistoryRequest(decoding: $0)
                return Text.string(history.name) == "é"
            }
        }
        for scope in [WatchScope.name("a"), .prefix("b"), .record("c"), .records(prefix: "d")] {
            request(.watch) {
                WatchRequest.encode(scope, after: position, into: &$0)
            } matches: {
                let watch = try WatchRequest(decoding: $0)
                let found = WatchScope(
                    Text.string(watch.text), isPrefix: watch.isPrefix, isOfRecords: watch.isOfRecords)
                return (found, watch.position) == (scope, position)
            }
        }
        tag(at: Self.requestBody)
        request(
            .credentials, [CredentialID(1)], { CredentialsRequest.encode(after: $0, into: &$1) },
            { try CredentialsRequest.decode($0) })
        let records = [RecordsRequest(name: "é"), RecordsRequest(prefix: "a", after: "b")]
        request(.records, records, { $0.encode(into: &$1) }, { try .init(decoding: $0) })
        let assignment = AssignmentRequest(group: "é", worker: WorkerID(1), knownVersion: 2, minIndex: LogIndex(3))
        request(.assignment, [assignment], { $0.encode(into: &$1) }, { try .init(decoding: $0) })
    }
}
