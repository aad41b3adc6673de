internal import CommandLineToolkit
internal import LeaseModel
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdCrontab
internal import LeaseholdSystem

/// This machine, for the translation of a crontab.
struct LocalCrontabHost: CrontabHost {
    /// The flags of `run` that `once` takes.
    private static let onceFlags = [
        "max-hold", "max-attempts", "ttl", "grace", "wait", "lock-delay", "record", "kill-background", "allow-hidden",
    ]

    let program: String
    let now = SystemClocks.wall

    /// The kernel's path of the program has its links resolved, so it can name one version's directory, which an upgrade
    /// removes. A path in `PATH`, or else the one that the user has typed, stays valid.
    init() throws(CommandError) {
        let typed = String(decoding: CurrentProcess.arguments.first ?? [], as: UTF8.self)
        let directories = (CurrentProcess.environment("PATH") ?? "").split(at: ":").filter { $0.hasPrefix("/") }
        let candidates = directories.map { "\($0.removingSuffix("/") ?? $0)/leasehold" } + [Self.absolute(typed)]
        do throws(SystemError) {
            let resolved = try CurrentProcess.executablePath()
            let file = try File(resolved, .read)
            program = candidates.first { (try? FileSystem.kind(of: $0)) == .file && file.isAt($0) } ?? resolved
        } catch { throw CommandError(error) }
    }

    static func absolute(_ path: String) -> String {
        path.hasPrefix("/") ? path : "\(CurrentProcess.workingDirectory)/\(path.removingPrefix("./") ?? path)"
    }

    func localZone() throws(CrontabError) -> ZoneRules {
        let bytes: [UInt8]
        do { bytes = try FileSystem.readAll("/etc/localtime") } catch {
            if case .failed(let failure) = error, failure.code == .notFound { return .utc }
            throw CrontabError("the zone cannot be compared with /etc/localtime: \(error)")
        }
        guard let rules = try? unsafe ZoneRules(file: bytes.span.bytes) else {
            throw CrontabError("the zone cannot be compared with /etc/localtime, which has an unknown format")
        }
        return rules
    }

    func zone(named name: String) throws(CrontabError) -> ZoneRules {
        do { return try JobSchedule.rules(ofZone: name) } catch { throw CrontabError(error.reason) }
    }

    func isRoot(_ user: String?) throws(CrontabError) -> Bool {
        guard let user else { return CurrentProcess.isRoot }
        guard let id = CurrentProcess.id(ofUser: user) else {
            throw CrontabError("this machine has no user '\(user)': with --system, a user follows the times")
        }
        return id == 0
    }

    func namesOnlyUser(_ word: String, path: String) -> Bool {
        let directories = "\(path):/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin".split(at: ":")
        return CurrentProcess.id(ofUser: word) != nil
            && !directories.contains { (try? FileSystem.kind(of: "\($0)/\(word)")) == .file }
    }

    func readRun(_ words: [String]) throws(CrontabError) -> (name: String, flags: [String]) {
        let names = words.compactMap { $0.removingPrefix("--")?.prefix(before: "=") }
        if let name = names.first(where: { !Self.onceFlags.contains($0) }) {
            let allowed = Self.onceFlags.map { "--\($0)" }.joined(separator: ", ")
            throw CrontabError("once does not take --\(name), but only \(allowed)")
        }
        let arguments: Arguments
        do throws(CommandError) {
            // Any schedule makes the run a job.
            let line = words + ["--schedule", "@daily", "--zone", "UTC", "--", "sh"]
            arguments = try Arguments(line, flags: Subcommand.run.flags) { _ in true }
            guard arguments.positionals.count == 1 else {
                throw CommandError(.usage, "once takes one name and flags, and has its job on the next line")
            }
            if let error = Self.refusal(of: try RunOptions(arguments).acquire) { throw CommandError(error) }
        } catch { throw CrontabError(error.message) }
        let flags = Self.onceFlags.flatMap { name in
            arguments.has(name) ? ["--\(name)"] : arguments.text(name).map { ["--\(name)", $0] } ?? []
        }
        return (arguments.positionals[0], flags)
    }

    /// What every cluster would refuse, whatever its settings.
    private static func refusal(of acquire: Acquire) -> LeaseError? {
        guard Limits.ttl.contains(acquire.ttl) else {
            return .ttlOutOfRange(minimum: Limits.ttl.lowerBound, maximum: Limits.ttl.upperBound)
        }
        return acquire.name.withBytes { $0.leaseNameError ?? $0.reservedNameError }
    }

    func checkEndpoints(_ list: String) throws(CrontabError) {
        do { _ = try parseEndpoints(list) } catch { throw CrontabError("LEASEHOLD_ENDPOINTS: \(error)") }
    }
}
