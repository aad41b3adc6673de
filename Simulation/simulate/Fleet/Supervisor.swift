package import CommandLineToolkit
import Foundation
import LeaseholdSystem

/// How a job ended.
package enum JobResult: Sendable {
    /// The child process returned a result.
    case answered(SeedResult)
    /// The child process ended.
    case crashed(status: String, lastErrorLines: [String])
    /// The job exceeded its time limit, and the process was killed.
    case timedOut(afterMilliseconds: Int)
}

/// Runs jobs in child processes, so that a crash or hang affects only one job.
package final class Supervisor {
    private let executable: String
    private let arguments: [String]
    private let timeout: Int
    private var children: [ChildRunner?]
    private var started = 0

    /// Creates a supervisor.
    /// - Parameters:
    ///   - jobs: Number of parallel processes.
    ///   - timeout: Real time limit of a job in milliseconds.
    ///   - executable: The program of the child processes. Nil means the current one.
    package init(
        jobs: Int, timeout: Int, executable: String? = nil, arguments: [String] = [SeedRunner.argument]
    ) throws(CommandError) {
        do throws(SystemError) {
            self.executable = if let executable { executable } else { try CurrentProcess.executablePath() }
        } catch { throw CommandError("cannot find the path of this program: \(error)") }
        self.arguments = arguments
        self.timeout = timeout
        children = Array(repeating: nil, count: max(1, jobs))
        Interruption.install()
        signal(SIGPIPE, SIG_IGN)
    }

    deinit { for child in children { _ = child?.terminate() } }

    /// Runs one job. Throws ``CommandError/interrupted`` on Ctrl-C.
    package func run(_ job: Job) throws -> JobResult {
        var rest = [job]
        var ending: JobResult?
        try run(next: { rest.popLast() }, done: { _, how, _ in ending = how })
        guard let ending else { throw CommandError.interrupted }
        return ending
    }

    /// Runs jobs until there are no more, or until Ctrl-C is pressed.
    /// - Parameters:
    ///   - next: Returns the next job, or nil if there is none at the moment.
    ///   - done: Receives each result. It may create further jobs.
    ///   - tick: Called several times per second.
    package func run(
        next: () -> Job?, done: (_ job: Job, _ ending: JobResult, _ child: Int) -> Void, tick: () -> Void = {}
    ) throws {
        while !Interruption.isRequested {
            for slot in children.indices where children[slot]?.job == nil {
                guard let job = next() else { break }
                if let child = children[slot], job.excludedChild == child.number {
                    _ = child.terminate(killing: false)
                    children[slot] = nil
                }
                let child = try children[slot] ?? start()
                children[slot] = child
                if !child.send(job) {
                    children[slot] = nil
                    let last = child.terminate()
                    done(job, .crashed(status: last.status, lastErrorLines: last.lastErrorLines), child.number)
                }
            }
            guard children.contains(where: { $0?.job != nil }) else { break }
            wait()
            for slot in children.indices { collectResults(slot, done) }
            tick()
        }
        if Interruption.isRequested {
            for slot in children.indices {
                _ = children[slot]?.terminate()
                children[slot] = nil
            }
        }
    }

    private func start() throws -> ChildRunner {
        started += 1
        return try ChildRunner(number: started, executable: executable, arguments: arguments)
    }

    private func wait() {
        var watched = children.compactMap { $0 }.flatMap { child in
            [child.output, child.error].map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        }
        _ = poll(&watched, nfds_t(watched.count), 100)
    }

    private func collectResults(_ slot: Int, _ done: (Job, JobResult, Int) -> Void) {
        guard let child = children[slot], let (job, began) = child.job else { return }
        let (results, isAlive) = child.readResults()
        for result in results { done(job, .answered(result), child.number) }
        if !isAlive {
            children[slot] = nil
            let last = child.terminate(killing: false)
            if results.isEmpty {
                done(job, .crashed(status: last.status, lastErrorLines: last.lastErrorLines), child.number)
            }
        } else if results.isEmpty, began.duration(to: .now) > .milliseconds(timeout) {
            children[slot] = nil
            _ = child.terminate()
            done(job, .timedOut(afterMilliseconds: timeout), child.number)
        }
    }
}
