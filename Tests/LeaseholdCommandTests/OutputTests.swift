import CommandLineToolkit
import LeaseholdBase
import LeaseholdCommand
import LeaseholdSystem
import Testing

struct OutputTests {
    @Test(arguments: [
        ("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("foob", "Zm9vYg=="), ("\u{FFFF}", "77+/"),
    ])
    func bytesAreEncodedAsBase64(text: String, expected: String) {
        #expect(base64(Array(text.utf8)) == expected)
    }

    @Test func listsAreOneValueOrOneObjectPerLine() {
        let list = JSON.array([.object([("a", .integer(1))]), .object([("a", .integer(2))])])
        #expect(Output(format: .json).render(list) { "no" } == "[{\"a\": 1}, {\"a\": 2}]\n")
        #expect(Output(format: .jsonl).render(list) { "no" } == "{\"a\": 1}\n{\"a\": 2}\n")
        #expect(Output(format: .table).render(list) { "people\n" } == "people\n")
        #expect(Output(format: .jsonl).render(.object([("a", .null)])) { "no" } == "{\"a\": null}\n")
    }

    @Test func errorsEndWithAJSONLineOnRequest() {
        let failure = CommandError(
            .held, "jobs/a is held by node\u{1B}[2J",
            details: [("name", .string("jobs/a")), ("remaining_ms", .integer(5))])
        #expect(Output(format: .table).render(failure) == "leasehold: jobs/a is held by node\\x1b[2J (held)\n")
        let lines = Output(format: .json).render(failure).split(separator: "\n")
        #expect(lines.count == 2)
        #expect(
            lines.last
                == #"{"error": "held", "message": "jobs/a is held by node\u001b[2J", "name": "jobs/a", "remaining_ms": 5}"#
        )
    }

    @Test func codesHaveTheirExitStatus() {
        let expected: [(Int32, String)] = [
            (
                64,
                """
                usage name_invalid holder_invalid value_too_long ttl_out_of_range capacity_mismatch \
                budget_invalid partition_count_mismatch record_too_long version_required name_reserved deadlock \
                not_supported member_unknown member_refused bearer_token_unknown level_unsupported
                """
            ),
            (65, "journal_corrupt snapshot_corrupt"),
            (
                69,
                """
                unreachable no_quorum unhealthy not_ready overloaded disk_low loses_quorum loses_holders not_caught_up \
                change_in_progress \
                snapshot_gone snapshot_in_progress state_full \
                quota_exceeded quarantined cluster_rolled_back tls_unavailable
                """
            ),
            (70, "internal"),
            (72, "directory_replaced"),
            (73, "address_in_use directory_locked"), (74, "io_error"), (75, "held budget_exceeded version_mismatch"),
            (76, "outcome_unknown transfer_failed"),
            (77, "denied unauthenticated"),
            (78, "wrong_identity certificate_invalid untrusted_node tls_required tls_not_spoken processes_hidden"),
            (79, "ended claim_unknown request_expired not_waiting transfer_blocked"),
            (124, "max_hold_exceeded"), (126, "command_not_runnable"), (127, "command_not_found"),
        ]
        let pairs = expected.flatMap { status, codes in codes.split(separator: " ").map { (String($0), status) } }
        #expect(pairs.map(\.0) == CommandErrorCode.allCases.map(\.rawValue))
        #expect(pairs.map(\.1) == CommandErrorCode.allCases.map(\.exitStatus))
    }

    @Test func everyErrorCodeIsDocumentedWithItsExitStatus() throws {
        let top = #filePath.split(separator: "/").dropLast(3).joined(separator: "/")
        let page = "/\(top)/Tools/manual/reference/error-codes.md"
        let text = String(decoding: try FileSystem.readAll(page), as: UTF8.self)
        for code in CommandErrorCode.allCases {
            #expect(text.contains("\n| `\(code.rawValue)` | \(code.exitStatus) |"), "\(code.rawValue)")
        }
    }

    @Test func tablesAreAlignedAndEscaped() {
        var table = Table([.text("name"), .number("token"), .text("holder")])
        table.append(["jobs/nightly", "7", "host:1"])
        table.append(["é", "12345", ""])
        table.append(["a\nb\u{1B}", "1", "x"])
        #expect(
            table.text == """
                NAME          TOKEN  HOLDER
                jobs/nightly      7  host:1
                é             12345  -
                a\\x0ab\\x1b        1  x

                """)
        #expect(
            fieldTable([("name", "a"), ("valid_for_ms", "5"), ("x", "")])
                == "name          a\nvalid_for_ms  5\nx             -\n")
    }
}
