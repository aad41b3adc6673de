extension FuzzTarget {
    /// Requests with one place for the input. In `http`, a long input rarely has the right Content-Length.
    private enum Place: UInt8, CaseIterable {
        case acquire, renewal, object, protobuf, patch, session, record, selector, query, path, field
    }

    private static let leases = "/apis/coordination.k8s.io/v1/namespaces/n/leases"

    /// One part of an HTTP request, or the stored record that it reads. The first byte says which.
    static let httpParts = FuzzTarget(
        name: "http-parts",
        seeds: { (shortParts + (isTimed ? longParts : [])).map { [$0.rawValue] + $1 } },
        run: { input in
            guard let first = input.first else { return }
            let part = Array(input.dropFirst())
            func request(_ line: String, _ type: String = "json") -> [UInt8] {
                let fields = "Host: a\r\nContent-Type: application/\(type)\r\nContent-Length: \(part.count)"
                return Array("\(line) HTTP/1.1\r\n\(fields)\r\n\r\n".utf8) + part
            }
            func get(_ before: String, _ after: String = " HTTP/1.1\r\nHost: a") -> [UInt8] {
                Array("GET \(before)".utf8) + part + Array("\(after)\r\n\r\n".utf8)
            }
            switch Place.allCases[Int(first) % Place.allCases.count] {
            case .acquire: serve(request("POST /leasehold/v1/acquire"))
            case .renewal: serve(request("POST /leasehold/v1/renew-batch"))
            case .object: serve(request("PUT \(leases)/a"))
            case .protobuf: serve(request("PUT \(leases)/a", "vnd.kubernetes.protobuf"))
            case .patch: serve(request("PATCH \(leases)/a", "merge-patch+json"))
            case .session: serve(request("PUT /v1/session/create"))
            case .record: serve(Array("GET \(leases)?labelSelector=!z HTTP/1.1\r\nHost: a\r\n\r\n".utf8), record: part)
            case .selector: serve(get("\(leases)?labelSelector="))
            case .query: serve(get("/leasehold/v1/leases?"))
            case .path: serve(get("/"))
            case .field: serve(get("\(leases) HTTP/1.1\r\n", ""))
            }
        })

    private static var shortParts: [(Place, [UInt8])] {
        let texts: [(Place, String)] = [
            (.acquire, #"{"name":"a","ttl":"1m1.5s","value":"\u00e9"}"#),
            (.renewal, #"{"claims":[{"name":"a","claim":"c4"},{"name":"b","claim":"c5"}]}"#), (.object, leaseObject),
            (.patch, leaseObject), (.record, leaseObject), (.session, #"{"Name":"a","TTL":"15s","Checks":["a",1]}"#),
            (.selector, "a%3Db,c+in+(d,e),!f"), (.query, "prefix=a&limit=5&stale=true"),
            (.path, "v1/kv/a?keys&separator=/"),
            (.path, "api/v1/namespaces/a"), (.field, "Host: a\r\nAccept: a;as=Table\r\nConnection: a\r\nOrigin: a"),
        ]
        return texts.map { ($0, Array($1.utf8)) } + [
            (.protobuf, protobuf(labels: [field(1, [0x61]) + field(2, [0x62])]))
        ]
    }

    /// The most expensive inputs that are known.
    private static var longParts: [(Place, [UInt8])] {
        func list(_ count: Int, _ item: (String) -> String) -> String {
            (0..<count).map { item(String($0 * 7_919 % count, radix: 36)) }.joined(separator: ",")
        }
        func labels(_ count: Int) -> String {
            #"{"metadata":{"name":"a","labels":{\#(list(count) { #""\#($0)":"""# })}}}"#
        }
        let marks = String(repeating: "\u{301}", count: 16_000) + String(repeating: "\u{316}", count: 16_000)
        let values = [
            #"{"\#(marks)":1,\#(list(16) { #""k\#($0)":1"# })}"#, "{\(list(7_900) { #""\#($0)":1"# })}", labels(7_000),
            labels(128), "[\(list(360) { _ in labels(16) })]", "{\(list(30) { #""\#($0)":\#(labels(256))"# })}",
            #"{"name":[\#(list(32_000) { _ in "1" })]}"#,
            #"{"name":[\#(list(16_000) { _ in "[1]" })]}"#,
            #"{"ttl":"\#(String(repeating: "1s", count: 32_000))","name":"a"}"#,
            #"{"claims":[\#(list(1_000) { #"{"name":"\#($0)","claim":"c4"}"# })]}"#,
        ]
        let bodies: [Place] = [.acquire, .renewal, .object, .patch, .session, .record]
        let texts: [(Place, String)] =
            bodies.flatMap { place in values.map { (place, $0) } } + [
                (.selector, "a+in+(\(list(4_000) { $0 }))"), (.query, String(repeating: "a&", count: 8_000)),
                (.path, "api/" + String(repeating: "a/", count: 8_000)),
                (.field, "Host: a\r\nAccept: " + String(repeating: "a;", count: 8_000)),
                (.field, String(repeating: "Accept: \(String(repeating: "a", count: 150))\r\n", count: 99) + "Host: a"),
            ]
        let entries = [
            [[UInt8]](repeating: [], count: 32_000), (0..<8_000).map { field(1, Array("\(9_000 - $0)".utf8)) },
        ]
        return texts.map { ($0, Array($1.utf8)) } + entries.map { (.protobuf, protobuf(labels: $0)) }
    }

    private static func protobuf(labels: [[UInt8]]) -> [UInt8] {
        Array("k8s\0".utf8) + field(2, field(1, field(1, [0x61]) + labels.flatMap { field(11, $0) }))
    }

    private static func field(_ number: UInt8, _ content: [UInt8]) -> [UInt8] {
        var (header, length) = ([number << 3 | 2], content.count)
        while length >= 0x80 {
            header.append(UInt8(length & 0x7F | 0x80))
            length >>= 7
        }
        return header + [UInt8(length)] + content
    }
}
