import LeaseModel
import LeaseholdBase
import LeaseholdHTTP
import LeaseholdReports
import LeaseholdWire
import TestSupport
import XCTest

final class APIRequestTests: XCTestCase {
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

    func testAcquiresHaveTheDefaultsOfTheCommand() throws {
        let plain = Acquire(name: "jobs/a", holder: "10.0.0.7:5", ttl: .seconds(15))
        XCTAssertEqual(try Self.post("acquire", #"{"name": "jobs/a", "ttl": "15s"}"#), .acquire(plain))
        let all = Acquire(
            name: "a", holder: "h", ttl: .seconds(60), value: [0xFF], capacity: Limits.unlimited, wait: .forever,
            lockDelay: .milliseconds(5))
        let body = """
            {"name": "a", "holder": "h", "ttl": "1m", "value_base64": "/w==", "capacity": "unlimited", "wait": "forever",
             "lock_delay": "5ms"}
            """
        XCTAssertEqual(try Self.post("acquire", body), .acquire(all))
    }

    func testClaimsAreStrings() throws {
        let claim = ClaimReference(id: ClaimID(.max), name: "a")
        let body = #"{"name": "a", "claim": "c18446744073709551615"}"#
        XCTAssertEqual(try Self.post("release", body), .release(claim))
        XCTAssertEqual(
            try Self.post("renew", body),
            .renew(RenewRequest([ClaimReference(id: ClaimID(.max), name: "a")], isList: false)))
        let many = #"{"claims": [{"name": "a", "claim": "c1"}, {"claim": "c2", "name": "b"}]}"#
        let renewals = [ClaimReference(id: ClaimID(1), name: "a"), ClaimReference(id: ClaimID(2), name: "b")]
        XCTAssertEqual(try Self.post("renew-batch", many), .renew(RenewRequest(renewals, isList: true)))
    }

    func testOnlyTheRootIsThePage() throws {
        XCTAssertEqual(try Self.request("GET /"), .page)
        assertThrows(HTTPError.self) { try Self.request("GET /other") }
    }

    func testNamesInPathsCanHaveSlashes() throws {
        for path in ["jobs/a%20b", "jobs%2Fa%20b"] {
            XCTAssertEqual(
                try Self.request("GET /leasehold/v1/lease/\(path)?stale=true"),
                .lease(name: "jobs/a b", after: ClaimID(0), stale: true, details: false))
        }
        XCTAssertEqual(
            try Self.request("HEAD /leasehold/v1/leases?prefix=a+b%2B&limit=7"),
            .leases(prefix: "a b+", after: "", limit: 7, stale: false))
    }

    func testBrowsersContinueAfterTheLastEvent() throws {
        let position = EventPosition(index: LogIndex(9), ordinal: 2)
        XCTAssertEqual(
            try Self.request("GET /leasehold/v1/watch?after=3&prefix=a", fields: "Last-Event-ID: 9.2\r\n"),
            .watch(.prefix("a"), after: position))
    }

    func testMistakesAreExplained() {
        let cases: [(path: String, body: String, code: String)] = [
            ("acquire", "", "usage"), ("acquire", "[]", "usage"), ("acquire", "{}", "usage"),
            ("acquire", #"{"name": "a"}"#, "usage"), ("acquire", #"{"name": "a", "ttl": null}"#, "usage"),
            ("acquire", #"{"name": ""}"#, "name_invalid"), ("acquire", #"{"name": "a", "tll": "5s"}"#, "usage"),
            ("acquire", #"{"name": "a", "ttl": 5}"#, "usage"), ("acquire", #"{"name": "a", "capacity": 0}"#, "usage"),
            ("acquire", #"{"name": "a", "ttl": "5s", "value": "x", "value_base64": "eA=="}"#, "usage"),
            ("acquire", #"{"name": "a", "ttl": "5s", "value_base64": "e"}"#, "usage"),
            ("acquire", #"{"name": "a", "ttl": "5s", "wait": "soon"}"#, "usage"),
            ("acquire", #"{"name": "a", "ttl": "5s", "ttl_ms": 5000}"#, "usage"),
            ("acquire", #"{"name": "a", "ttl": "5s", "wait": "forever", "wait_ms": 1}"#, "usage"),
            ("acquire", #"{"name": "a", "ttl_ms": 9223372036855}"#, "usage"),
            ("acquire", #"{"name": "a", "ttl": "5s", "capacity": 4294967294}"#, "usage"),
            ("release", #"{"name": "a", "claim": 5}"#, "usage"), ("release", #"{"name": "a", "claim": "+5"}"#, "usage"),
            ("release", #"{"name": "a"}"#, "usage"), ("renew", #"{"name": "a"}"#, "usage"),
            ("renew-batch", #"{"claims": []}"#, "usage"),
            ("renew-batch", #"{"claims": [{"claim": "c5"}]}"#, "usage"), ("acquire?name=a", "{}", "usage"),
            ("cancel", #"{"name": "a", "request": "1"}"#, "usage"), ("nothing", "{}", "not_found"),
            ("revoke", #"{"name": "a", "grace": "5s", "now": true}"#, "usage"),
            ("revoke", #"{"name": "a", "grace": "25h"}"#, "usage"),
            ("leases", "{}", "usage"),
        ]
        forEachCase(cases) { path, body, code in
            let error = assertThrows(HTTPError.self) { try Self.post(path, body) }
            XCTAssertEqual(error?.report.code.rawValue, code, "\(error?.report.message ?? "")")
        }
    }

    func testQueriesAreChecked() {
        let cases: [String] = [
            "?token=a", "?access_token=a", "?stale=maybe", "?limit=0", "?limit=1001", "?a=%zz",
            "?stale=true&stale=true",
            "?stale=", "?stale",
        ]
        forEachCase(cases) { query in
            let error = assertThrows(HTTPError.self) { try Self.request("GET /leasehold/v1/leases\(query)") }
            XCTAssertEqual(error?.status, .badRequest)
        }
    }

    func testOtherMethodsAreListed() {
        let error = assertThrows(HTTPError.self) { try Self.request("DELETE /leasehold/v1/lease/a") }
        XCTAssertEqual(error?.allowedMethods, [.get, .head])
    }

    /// A retry may come over another connection, and must be the same request.
    func testRequestsWithAKeyDoNotDependOnTheCallersAddress() throws {
        var parser = HTTPRequestParser()
        let text =
            "POST /leasehold/v1/acquire HTTP/1.1\r\nHost: localhost\r\nIdempotency-Key: k\r\nContent-Length: 23\r\n\r\n"
        let body = #"{"name":"a","ttl":"5s"}"#
        guard case .request(let request) = parser.parse(Array((text + body).utf8).span.bytes).progress,
            case .leasehold(_, .acquire(let acquire, _), let fields) = try RoutedRequest(
                request, caller: "10.0.0.7:5")
        else { throw HTTPError(.internal, "the request is not an acquire") }
        XCTAssertEqual(fields.requestID, CallerFields.requestID(ofKey: "k"))
        XCTAssertEqual(acquire.holder, "http")
    }
}
