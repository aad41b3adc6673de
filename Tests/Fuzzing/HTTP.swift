import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdHTTP
import LeaseholdWire

extension FuzzTarget {
    /// The bytes of an HTTP connection, up to the commands that its requests ask for.
    static let http = FuzzTarget(
        name: "http",
        seeds: {
            let body = #"{"name":"a","claim":"c4","ttl":"1m","claims":[{"name":"a","claim":"c4"}]}"#
            let chunks = "Transfer-Encoding: chunked\r\nExpect: 100-continue\r\n\r\nc\r\n{\"name\":\"a\"}\r\n0\r\n\r\n"
            return foreignRequests
                + APIRoute.all.flatMap { route in
                    let head =
                        "\(route.method.rawValue) \(route.path) HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer b\r\n"
                    return ["Content-Length: \(body.utf8.count)\r\n\r\n\(body)", chunks].map { Array((head + $0).utf8) }
                }
        },
        run: { input in
            require(
                requests(in: input, pieceBytes: 7).map { [Array($0.path), $0.body] }
                    == requests(in: input, pieceBytes: input.count).map { [Array($0.path), $0.body] },
                "the requests do not depend on how their bytes arrive")
            serve(input)
        })

    /// Handles the requests in the bytes of a connection. Only the first one is timed: a gateway spreads pipelined
    /// requests over its turns.
    /// - Parameter record: The content of the record that a request reads.
    static func serve(_ input: [UInt8], record: [UInt8] = Array(leaseObject.utf8)) {
        let policy = HTTPOriginPolicy(isEncrypted: false, knownHosts: [], trustedOrigin: "http://a")
        for request in requests(in: input, pieceBytes: input.count, limit: isTimed ? 1 : .max) {
            _ = try? RequestAccess(request, policy: policy)
            do throws(HTTPError) { try perform(request, Array(record.prefix(Limits.recordBytes))) } catch {
                _ = HTTPInterface(request).response(for: error)
            }
        }
    }

    /// Requests of Kubernetes and Consul clients.
    private static var foreignRequests: [[UInt8]] {
        let leases = "/apis/coordination.k8s.io/v1/namespaces/n/leases"
        let protobuf = "k8s\0\u{12}\u{12}\n\u{3}\n\u{1}a\u{12}\u{B}\n\u{1}h\u{10}\u{F}\u{22}\u{4}\u{8}\u{1}\u{10}\u{2}"
        return [
            ("POST \(leases)", "application/vnd.kubernetes.protobuf", protobuf),
            ("PUT \(leases)/a?dryRun=All", "application/json", leaseObject),
            ("PATCH \(leases)/a?fieldValidation=Strict", "application/merge-patch+json", leaseObject),
            ("DELETE \(leases)/a", "application/json", #"{"preconditions":{"resourceVersion":"5"}}"#),
            ("GET \(leases)?labelSelector=a%3Db,c+in+(d),!e&fieldSelector=metadata.name%3Da", "text/plain", ""),
            ("GET \(leases)?watch=true&resourceVersion=0&timeoutSeconds=5", "text/plain", ""),
            (
                "PUT /v1/session/create", "application/json",
                #"{"Name":"a","TTL":"15s","LockDelay":0,"Behavior":"delete"}"#
            ),
            ("PUT /v1/kv/a?acquire=00000000-0000-0000-0000-000000000001&flags=1", "text/plain", "v"),
            ("GET /v1/kv/a?index=1&wait=1.5s&keys&separator=/", "text/plain", ""),
        ].map { line, type, body in
            Array(
                "\(line) HTTP/1.1\r\nHost: a\r\nContent-Type: \(type)\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)"
                    .utf8)
        }
    }

    static let leaseObject = """
        {"metadata":{"name":"a","resourceVersion":"5","labels":{"a":"b"}},\
        "spec":{"holderIdentity":"h","leaseDurationSeconds":15,"renewTime":"2026-01-02T03:04:05.000006+01:00"}}
        """

    /// Begins the call of a request, and answers its first step with a record.
    private static func perform(_ request: HTTPRequest, _ record: [UInt8]) throws(HTTPError) {
        let now = MonotonicTime(1)
        var call = try RoutedRequest(request, caller: "a")
            .makeCall(CallContext(receivedAt: now, timeout: .seconds(1)))
        var core = ClientCore(
            configuration: ClientConfiguration(endpoints: ["a:1"]), instance: ClientInstance(1), seed: 1, now: now)
        guard case .wait = try call.handle(.begin, &core, now: now), let first = call.channel.pending.first else {
            return
        }
        let name = HTTPInterface(request) == .kubernetes ? "k8s/n/a" : "consul/a"
        let page = RecordPage(records: [
            StoredRecord(name: name, content: record, version: 5, createdIndex: 5)
        ])
        call.channel.complete(first)
        let response = RecordsResponse(metadata: ReadMetadata(index: LogIndex(5)), page: page)
        _ = try call.handle(.result(.done(.records(response))), &core, now: now)
    }

    /// The requests before the first error.
    private static func requests(in input: [UInt8], pieceBytes: Int, limit: Int = .max) -> [HTTPRequest] {
        var parser = HTTPRequestParser(reportsHeaders: true)
        var (requests, start, end) = ([HTTPRequest](), 0, 0)
        while requests.count < limit {
            let (consumed, progress) = parser.parse(input.span.bytes.extracting(start..<end))
            start += consumed
            switch progress {
            case .request(let request): requests.append(request)
            case .expectsContinue, .header: break
            case .needsInput where end < input.count: end = min(input.count, end + pieceBytes)
            case .needsInput, .failed: return requests
            }
        }
        return requests
    }
}
