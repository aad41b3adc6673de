import CommandLineToolkit
import Foundation
import LeaseholdBase
import LeaseholdSystem

/// A child process that runs seeds. It reads jobs from standard input, writes results to standard output, and its last
/// error output is kept.
final class ChildRunner {
    /// Unique number in the parent process.
    let number: Int
    /// The current job, its start and its deadline.
    private(set) var job: (job: Job, began: ContinuousClock.Instant)?
    private let process: ChildProcess
    private let input: Int32
    /// File descriptor of its standard output.
    let output: Int32
    /// File descriptor of its standard error.
    let error: Int32
    private var unread: [UInt8] = []
    private var crashOutput: [UInt8] = []
    private var hasEnded = false
    private static let maxCrashOutput = 16_384

    /// Starts a child process.
    init(number: Int, executable: String, arguments: [String]) throws {
        self.number = number
        let (input, output, error) = (try Pipe(), try Pipe(), try Pipe())
        var options = ChildProcess.Options(arguments: [executable] + arguments)
        options.input = input.readEnd
        options.output = output.writeEnd
        options.error = error.writeEnd
        options.hasOwnGroup = true
        options.diesWithParent = true
        options.environment =
            ProcessInfo.processInfo.environment.filter { $0.key != "SWIFT_BACKTRACE" }.map { "\($0.key)=\($0.value)" }
            + [CrashOutput.environment]
        process = try ChildProcess.spawn(executable: executable, options)
        for descriptor in [input.readEnd, output.writeEnd, error.writeEnd] { close(descriptor) }
        (self.input, self.output, self.error) = (input.writeEnd, output.readEnd, error.readEnd)
        for descriptor in [self.output, self.error] { _ = fcntl(descriptor, F_SETFL, O_NONBLOCK) }
    }

    private struct Pipe {
        let readEnd: Int32
        let writeEnd: Int32

        init() throws {
            var ends: [Int32] = [0, 0]
            guard pipe(&ends) == 0 else {
                throw CommandError("cannot create a pipe: \(String(cString: strerror(errno)))")
            }
            (readEnd, writeEnd) = (ends[0], ends[1])
            for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        }
    }

    /// Sends a job. Returns false if the process has ended.
    func send(_ job: Job) -> Bool {
        guard var line = try? JSONEncoder().encode(job) else { return false }
        line.append(0x0A)
        let sent = line.withUnsafeBytes { bytes in
            var offset = 0
            while offset < bytes.count {
                let count = Foundation.write(input, bytes.baseAddress?.advanced(by: offset), bytes.count - offset)
                if count < 0, errno == EINTR { continue }
                guard count > 0 else { return false }
                offset += count
            }
            return true
        }
        crashOutput = []
        self.job = (job, .now)
        return sent
    }

    /// Reads available results. Also returns whether the process is alive.
    func readResults() -> (results: [SeedResult], isAlive: Bool) {
        let errorChunk = Self.readAvailable(error)
        crashOutput += errorChunk.bytes
        if crashOutput.count > Self.maxCrashOutput { crashOutput.removeFirst(crashOutput.count - Self.maxCrashOutput) }
        let outputChunk = Self.readAvailable(output)
        unread += outputChunk.bytes
        var results: [SeedResult] = []
        while let end = unread.firstIndex(of: 0x0A) {
            let line = Data(unread[..<end])
            unread.removeFirst(end + 1)
            if let result = try? JSONDecoder().decode(SeedResult.self, from: line), result.number == job?.job.number {
                results.append(result)
                job = nil
            }
        }
        return (results, !outputChunk.isEnded)
    }

    private static func readAvailable(_ descriptor: Int32) -> (bytes: [UInt8], isEnded: Bool) {
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while true {
            let count = read(descriptor, &buffer, buffer.count)
            if count > 0 {
                bytes += buffer[..<count]
            } else if count == 0 {
                return (bytes, true)
            } else if errno != EINTR {
                return (bytes, errno != EAGAIN)
            }
        }
    }

    /// Ends the process if necessary. Returns its status and its last error output.
    func terminate(killing: Bool = true) -> (status: String, lastErrorLines: [String]) {
        if killing { try? process.send(.kill) }
        close(input)
        let status = (try? process.wait()).map { "\(Self.describe($0))" } ?? "gone"
        crashOutput += Self.readAvailable(error).bytes
        close(output)
        close(error)
        hasEnded = true
        return (status, CrashOutput.summarize(String(decoding: crashOutput, as: UTF8.self)))
    }

    private static func describe(_ status: ExitStatus) -> String {
        guard case .killed(let signal) = status else { return "\(status)" }
        let names = [
            SIGILL: "SIGILL", SIGTRAP: "SIGTRAP", SIGSEGV: "SIGSEGV", SIGABRT: "SIGABRT", SIGKILL: "SIGKILL",
            SIGBUS: "SIGBUS", SIGFPE: "SIGFPE",
        ]
        return "\(status) (\(names[signal] ?? "another"))"
    }
}
