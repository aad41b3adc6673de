import Foundation
import Testing

private let disassembler = "/usr/bin/objdump"

/// Text from outside is bytes: no code of the programs compares, hashes, sorts or splits a `String` by its characters.
///
/// The source does not show the type of `a == b`, so this test reads the object files of a debug build, in which no call
/// is inlined.
@Suite(.enabled(if: FileManager.default.isExecutableFile(atPath: disassembler)))
struct TextTests {
    /// The beginnings of mangled symbols, and what to use instead.
    private static let banned: [(prefixes: [String], advice: String)] = [
        (
            ["$sSS2eeoi", "$sSS1loi", "$sSS9hasPrefix", "$sSS9hasSuffix", "$ss21_findStringSwitchCase"],
            "compares characters: import LeaseholdBase, and write case \"a\"? for an optional"
        ),
        (["$sSSSQ", "$sSSSL"], "compares characters in generic code: import LeaseholdBase, or pass { $0 == $1 }"),
        (["$sSSSH"], "hashes characters: use [UInt8] as the key"),
        (
            [
                "$sSJ", "$sSsS", "$sSSST", "$sSSSl", "$sSSSK", "$sSSSm", "$sSS5count", "$sSS12makeIterator", "$sSysE",
                "$sSy17_StringProcessing", "$sSS10lowercased",
            ], "uses Character or Substring: use .utf8, or a function of String+Bytes.swift"
        ),
    ]

    /// What does not handle text from outside.
    private static let exceptions = [
        // The width of a column is a number of characters.
        ("Escaping", "$sSS5count"),
        // The public metadata of an event is a dictionary with constant keys.
        ("LeaseClient+Event+Text", "$sSSSH"),
    ]

    @Test func noCodeTreatsTextAsCharacters() throws {
        let objects = try Repository.files(below: "Sources").map { source in
            let parts = source.components(separatedBy: "/")
            return ".build/debug/\(parts[1]).build/\(parts[parts.count - 1]).o"
        }
        for offence in try Self.offences(in: objects) { Issue.record("\(offence)") }
    }

    @Test func eachKindOfCallIsFound() throws {
        #expect(Self.sample("a") == 2)
        let offences = try Self.offences(in: [".build/debug/RepositoryTests.build/TextTests.swift.o"])
        for (_, advice) in Self.banned {
            #expect(offences.contains { $0.contains("6sample") && $0.hasSuffix(advice) }, "\(advice)")
        }
    }

    private static func sample(_ text: String) -> Int {
        text == "b" || ["b"].contains(text) ? 0 : Set([text]).count + text.count
    }

    /// Returns the file, the mangled function and the advice for each banned call.
    private static func offences(in objects: [String]) throws -> [String] {
        // Disassembling is slow, and most objects have no banned symbol.
        let suspects = try Repository.output(of: SymbolTests.listing, ["-u", "-A"] + objects).compactMap { line in
            advice(for: line.split(separator: " ").last ?? "") == nil ? nil : String(line.prefix { $0 != ":" })
        }
        let listing = "\(disassembler) -dr --no-show-raw-insn \"$@\" | grep -E 'file format|>:$|R_.*[$]s(S|s21)'"
        var (offences, file, function) = (Set<String>(), "", "")
        for line in try Repository.output(of: "/bin/sh", ["-c", listing, "sh"] + Set(suspects)) {
            let word = line.split { $0 == " " || $0 == "\t" }.last ?? ""
            if line.contains("file format") {
                file = URL(filePath: String(line.prefix { $0 != ":" })).deletingPathExtension().lastPathComponent
            } else if line.hasSuffix(">:") {
                function = String(word.dropFirst().dropLast(2))
            } else if let advice = advice(for: word), !isGenerated(function, calling: word),
                !exceptions.contains(where: { file == "\($0).swift" && word.hasPrefix($1) })
            {
                offences.insert("\(file): \(function) \(advice)")
            }
        }
        return offences.sorted()
    }

    private static func advice(for symbol: Substring) -> String? {
        banned.first { $0.prefixes.contains { symbol.utf8.starts(with: $0.utf8) } }?.advice
    }

    /// Whether the compiler has generated a call that cannot be replaced. A synthesized hash agrees with the comparison
    /// of bytes, and an enumeration with raw values compares a text only with its own few names.
    private static func isGenerated(_ function: String, calling symbol: Substring) -> Bool {
        if symbol.hasPrefix("$sSSSH") {
            return function.contains("4hash4into") || ["TW", "Wl"].contains(function.suffix(2))
        }
        return symbol.hasPrefix("$ss21_findStringSwitchCase") && function.contains("8rawValue")
    }
}
