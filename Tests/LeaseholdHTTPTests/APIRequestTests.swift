import LeaseModel
import LeaseholdBase
import LeaseholdHTTP
import LeaseholdReports
import LeaseholdWire
import Testing

@Suite struct APIRequestTests {
    static func request(_ line: String, _ body: String = "", fields: String = "") throws -> APIRequest {
        var parser = HTTPRequestParser()
        let text = "\(line) HTTP/1.1\r\nHost: a\r\n\(fields)Content-Length: \(body.utf8.count)\r\n\r\n\(body)"
        guard case .request(let request) = parser.parse(Array(text.utf8).span.bytes).progress else {
            throw HTTPError(.internal, "the request is not valid")
        }
        return try APIRequest(request, APIRoute.find(request), caller: "10.0.0.7:5")
    }

    static func post(_ path: String, _ body: String) throws -> APIRequest {
        try request("POST /leasehold/v1/\(path)", body)
    }

    @Test func acquiresHaveTheDefaultsOfTheCommand() throws {
        let plain = Acquire(name: "jobs/a", holder: "10.0.0.7:5", ttl: .seconds(15))
        #expect(try Self.post("acquire", #"{"name": "jobs/a"}"#) == .acquire(plain))
        let all = Acquire(
            name: "a", holder: "h", ttl: .seconds(60), value: [0xFF], capacity: Limits.unlimited, wait: .forever,
            lockDelay: .milliseconds(5))
        let body = """
            {"name": "a", "holder": "h", "ttl": "1m", "value_base64": "/w==", "capacity": "unlimited", "wait": "forever",
             "lock_delay": "5ms"}
            """
        #expect(try Self.post("acquire", body) == .acquire(all))
    }

    @Test func claimsAreStrings() throws {
        let claim = ClaimReference(id: ClaimID(.max), name: "a")
        let body = #"{"name": "a", "claim": "c18446744073709551615"}"#
        #expect(try Self.post("release", body) == .release(claim))
        #expect(
            try Self.post("renew", body)
                == .renew(RenewRequest([ClaimReference(id: ClaimID(.max), name: "a")], isList: false)))
        let many = #"{"claims": [{"name": "a", "claim": "c1"}, {"claim": "c2", "name": "b"}]}"#
        let renewals = [ClaimReference(id: ClaimID(1), name: "a"), ClaimReference(id: ClaimID(2), name: "b")]
        #expect(try Self.post("renew-batch", many) == .renew(RenewRequest(renewals, isList: true)))
    }

    @Test func onlyTheRootIsThePage() throws {
        #expect(try Self.request("GET /") == .page)
        #expect(throws: HTTPError.self) { try Self.request("GET /other") }
    }

    @Test func namesInPathsCanHaveSlashes() throws {
        for path in ["jobs/a%20b", "jobs%2Fa%20b"] {
            #expect(
                try Self.request("GET /leasehold/v1/lease/\(path)?stale=true")
                    == .lease(name: "jobs/a b", after: ClaimID(0), stale: true, details: false))
        }
        #expect(
            try Self.request("HEAD /leasehold/v1/leases?prefix=a+b%2B&limit=7")
                == .leases(prefix: "a b+", after: "", limit: 7, stale: false))
    }

    @Test func browsersContinueAfterTheLastEvent() throws {
        let position = EventPosition(index: LogIndex(9), ordinal: 2)
        #expect(
            try Self.request("GET /leasehold/v1/watch?after=3&prefix=a", fields: "Last-Event-ID: 9.2\r\n")
                == .watch(.prefix("a"), after: position))
    }

    @Test(arguments: [
        ("acquire", "", "usage"), ("acquire", "[]", "usage"), ("acquire", "{}", "usage"),
        ("acquire", #"{"name": ""}"#, "name_invalid"), ("acquire", #"{"name": "a", "tll": "5s"}"#, "usage"),
        ("acquire", #"{"name": "a", "ttl": 5}"#, "usage"), ("acquire", #"{"name": "a", "capacity": 0}"#, "usage"),
        ("acquire", #"{"name": "a", "value": "x", "value_base64": "eA=="}"#, "usage"),
        ("acquire", #"{"name": "a", "value_base64": "e"}"#, "usage"),
        ("acquire", #"{"name": "a", "wait": "soon"}"#, "usage"),
        ("acquire", #"{"name": "a", "ttl": "5s", "ttl_ms": 5000}"#, "usage"),
        ("acquire", #"{"name": "a", "wait": "forever", "wait_ms": 1}"#, "usage"),
        ("acquire", #"{"name": "a", "ttl_ms": 9223372036855}"#, "usage"),
        ("acquire", #"{"name": "a", "capacity": 4294967294}"#, "usage"),
        ("release", #"{"name": "a", "claim": 5}"#, "usage"), ("release", #"{"name": "a", "claim": "+5"}"#, "usage"),
        ("release", #"{"name": "a"}"#, "usage"), ("renew", #"{"name": "a"}"#, "usage"),
        ("renew-batch", #"{"claims": []}"#, "usage"),
        ("renew-batch", #"{"claims": [{"claim": "c5"}]}"#, "usage"), ("acquire?name=a", "{}", "usage"),
        ("cancel", #"{"name": "a", "request": "1"}"#, "usage"), ("nothing", "{}", "not_found"),
        ("revoke", #"{"name": "a", "grace": "5s", "now": true}"#, "usage"),
        ("revoke", #"{"name": "a", "grace": "25h"}"#, "usage"),
        ("leases", "{}", "usage"),
    ])
    func mistakesAreExplained(path: String, body: String, code: String) {
        let error = #expect(throws: HTTPError.self) { try Self.post(path, body) }
        #expect(error?.report.code.rawValue == code, "\(error?.report.message ?? "")")
    }

    @Test(arguments: [
        "?token=a", "?access_token=a", "?stale=maybe", "?limit=0", "?limit=1001", "?a=%zz", "?stale=true&stale=true",
        "?stale=", "?stale",
    ])
    func queriesAreChecked(query: String) {
        let error = #expect(throws: HTTPError.self) { try Self.request("GET /leasehold/v1/leases\(query)") }
        #expect(error?.status == .badRequest)
    }

    @Test func otherMethodsAreListed() {
        let error = #expect(throws: HTTPError.self) { try Self.request("DELETE /leasehold/v1/lease/a") }
        #expect(error?.allowedMethods == [.get, .head])
    }

    /// A retry may come over another connection, and must be the same request.
    @Test func requestsWithAKeyDoNotDependOnTheCallersAddress() throws {
        var parser = HTTPRequestParser()
        let text =
            "POST /leasehold/v1/acquire HTTP/1.1\r\nHost: localhost\r\nIdempotency-Key: k\r\nContent-Length: 12\r\n\r\n"
        guard case .request(let request) = parser.parse(Array((text + #"{"name":"a"}"#).utf8).span.bytes).progress,
            case .leasehold(_, .acquire(let acquire, _), let fields) = try RoutedRequest(
                request, caller: "10.0.0.7:5")
        else { throw HTTPError(.internal, "the request is not an acquire") }
        #expect(fields.requestID == CallerFields.requestID(ofKey: "k") && acquire.holder == "http")
    }
}
