import Foundation
import Testing

/// Calls to clocks, random numbers and the task runtime are visible as symbols in object files.
struct SymbolTests {
    static let listing = "/usr/bin/nm"
    static let banned = [
        "clock_gettime", "gettimeofday", "time", "getrandom", "arc4random_buf", "swift_stdlib_random", "random",
        "pthread_create", "pthread_mutex_lock", "open", "read", "write", "socket",
    ]
    static let bannedPrefixes = ["swift_task_", "swift_job_", "$ss5print", "$ss27SystemRandomNumberGenerator", "$sSc"]

    @Test(.enabled(if: FileManager.default.isExecutableFile(atPath: listing)), arguments: Repository.pureTargets)
    func pureTargetsCallNoForbiddenSymbols(target: String) throws {
        for configuration in ["debug", "release"] {
            let folder = ".build/\(configuration)/\(target).build"
            let sources = try Repository.files(below: "Sources/\(target)")
            let objects = try Repository.files(below: folder, endings: ["o"]).filter { isCurrent($0, sources) }
            guard !objects.isEmpty else { continue }
            let called = try undefinedSymbols(of: objects).filter { symbol in
                Self.banned.contains(symbol) || Self.bannedPrefixes.contains { symbol.hasPrefix($0) }
            }
            #expect(called.isEmpty, "\(folder) calls \(Set(called).sorted().joined(separator: ", "))")
        }
    }

    /// The build folder may contain objects of deleted files.
    private func isCurrent(_ object: String, _ sources: [String]) -> Bool {
        guard let name = object.split(separator: "/").last?.dropLast(2), name.hasSuffix(".swift") else { return true }
        return sources.contains { $0.hasSuffix("/\(name)") }
    }

    private func undefinedSymbols(of objects: [String]) throws -> [String] {
        try Repository.output(of: Self.listing, ["-u", "-j"] + objects).map { $0.trimmingCharacters(in: .whitespaces) }
    }
}
