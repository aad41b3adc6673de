import CommandLineToolkit
import LeaseholdBase
import LeaseholdCommand
import LeaseholdSystem
import TestSupport
import XCTest

/// Tests bash only, because it is installed everywhere. The scripts for other shells use the same lists.
final class CompletionTests: XCTestCase {
    static let script = CompletionScript(commands: Subcommand.all)

    /// Runs bash. Returns its exit status and the words of its output.
    static func bash(_ words: [String]) throws -> (status: LeaseholdBase.ExitStatus, output: [String]) {
        let path = "/tmp/leasehold-completion-\(try SystemRandom.next())"
        defer { try? FileSystem.remove(path) }
        let file = try File(path, .append)
        var options = ChildProcess.Options(arguments: ["bash", "--norc"] + words)
        options.output = file.number
        options.error = file.number
        let status = try ChildProcess.spawn(executable: "/bin/bash", options).wait()
        let text = String(decoding: try FileSystem.readAll(path), as: UTF8.self)
        return (status, text.split(whereSeparator: { $0 == " " || $0 == "\n" }).map(String.init))
    }

    /// The candidates for the last of these words.
    static func offers(_ line: [String]) throws -> [String] {
        let program = """
            eval "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _leasehold; printf '%s\\n' "${COMPREPLY[@]}"
            """
        let (status, output) = try bash(["-c", program, script.text(for: .bash)] + line)
        XCTAssertEqual(status, .exited(0))
        return output
    }

    func testBashAcceptsTheScript() throws {
        let (status, output) = try Self.bash(["-n", "-c", Self.script.text(for: .bash)])
        XCTAssertEqual(status, .exited(0), "\(output)")
        XCTAssertEqual(output, [], "\(output)")
    }

    func testCommandsFlagsAndValuesAreCompleted() throws {
        XCTAssertEqual(try Self.offers(["leasehold", "ren"]), ["renew"])
        XCTAssertEqual(try Self.offers(["leasehold", "--endpoints", "a:1", "acq"]), ["acquire"])
        XCTAssertEqual(try Self.offers(["leasehold", "node", "re"]), ["remove", "replace"])
        XCTAssertEqual(try Self.offers(["leasehold", "node", "remove", "--fo"]), ["--force"])
        XCTAssertEqual(try Self.offers(["leasehold", "get", "jobs/a", "--st"]), ["--stale"])
        XCTAssertEqual(try Self.offers(["leasehold", "get", "-o", "j"]), ["json", "jsonl"])
        XCTAssertEqual(try Self.offers(["leasehold", "get", "--output", "=", "t"]), ["table"])
        XCTAssertEqual(try Self.offers(["leasehold", "completion", ""]), ["bash", "zsh", "fish"])
        XCTAssertEqual(try Self.offers(["leasehold", "run", "x", "--on-lost", ""]), ["term", "kill"])
        // The command after -- is completed as usual.
        assertContains(try Self.offers(["leasehold", "run", "x", "--", "base6"]), "base64")
        XCTAssertEqual(try Self.offers(["leasehold", "run", "x", "--", "ls", "--a"]), [])
    }

    func testAllScriptsContainAllCommandsAndFlags() throws {
        try skipUnlessLongTestsRun()
        for shell in CompletionScript.Shell.allCases {
            let text = Self.script.text(for: shell)
            for command in Subcommand.all {
                for word in command.name.split(separator: " ") {
                    assertContains(text, String(word), "\(word) in \(shell)")
                }
                for flag in command.flags {
                    assertContains(
                        text, shell == .fish ? "-l \(flag.name) " : "--\(flag.name)", "\(flag.name) in \(shell)")
                }
            }
        }
    }
}
