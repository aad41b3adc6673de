internal import CLeaseholdSystem
internal import LeaseholdBase

/// A file operation that would block an event loop for too long.
package enum DiskJob: Hashable, Sendable {
    /// Makes the data of an open file durable. The file must stay open until the completion.
    case synchronizeData(file: Int32)
    /// Makes the data and all metadata of an open file or directory durable.
    case synchronize(file: Int32)
    /// Creates a durable file of zeros.
    case createFilled(path: String, size: Int)
    case rename(from: String, to: String)
    case remove(path: String)
    /// Makes the names in a directory durable.
    case synchronizeDirectory(path: String)

    static func synchronizeData(_ file: Int32) throws(SystemError) {
        _ = try syscall(.fsync) { leasehold_sync_data(file) }
    }

    func run() throws(SystemError) {
        switch self {
        case .synchronizeData(let file): try Self.synchronizeData(file)
        case .synchronize(let file): _ = try syscall(.fsync) { leasehold_sync(file) }
        case .createFilled(let path, let size): try FileSystem.createFilled(path, size: size)
        case .rename(let old, let new): try FileSystem.rename(old, to: new)
        case .remove(let path): try FileSystem.remove(path)
        case .synchronizeDirectory(let path): try FileSystem.synchronizeDirectory(path)
        }
    }
}

package struct DiskJobCompletion: Hashable, Sendable {
    /// The number that was passed to ``DiskThread/submit(_:number:)``.
    package let number: UInt64
    /// The error, or nil if the job succeeded.
    package let failure: SystemError?
}

/// A thread that runs disk jobs in order.
///
/// A driver uses one thread for syncs when the disk is slow, and another one to prepare segments. A sync therefore
/// never waits for the preparation of a segment.
package final class DiskThread: Sendable {
    private struct State: Sendable {
        var queue: [(number: UInt64, job: DiskJob)] = []
        var running = 0
        var completions: [DiskJobCompletion] = []
        var isStopping = false
    }

    private let state: Monitor<State>
    private let thread: SystemThread
    private let capacity: Int

    /// Starts the thread. Each completion signals the wake-up.
    package init(name: String, capacity: Int = 64, wakeUp: WakeUp) throws(SystemError) {
        let state = Monitor(State())
        self.state = state
        self.capacity = capacity
        thread = try SystemThread(name: name) { Self.runJobs(state, wakeUp) }
    }

    deinit { stop() }

    /// Queues a job. Returns false if the queue is full.
    package func submit(_ job: DiskJob, number: UInt64) -> Bool {
        state.withLockAndNotify { state in
            guard !state.isStopping, state.queue.count + state.running < capacity else { return false }
            state.queue.append((number, job))
            return true
        }
    }

    /// Appends the completions since the last call.
    package func takeCompletions(into completions: inout [DiskJobCompletion]) {
        let done = state.withLock { state in
            let done = state.completions
            state.completions.removeAll(keepingCapacity: true)
            return done
        }
        completions.append(contentsOf: done)
    }

    /// Finishes the queued jobs and ends the thread.
    package func stop() {
        state.withLockAndNotify { $0.isStopping = true }
        thread.join()
    }

    private static func runJobs(_ state: Monitor<State>, _ wakeUp: WakeUp) {
        while true {
            let next: (number: UInt64, job: DiskJob)?? = state.wait { state in
                if !state.queue.isEmpty {
                    state.running = 1
                    return .some(.some(state.queue.removeFirst()))
                }
                return state.isStopping ? .some(.none) : nil
            }
            guard case .some(.some(let item)) = next else { return }
            var failure: SystemError?
            do throws(SystemError) { try item.job.run() } catch { failure = error }
            state.withLockAndNotify { state in
                state.running = 0
                state.completions.append(DiskJobCompletion(number: item.number, failure: failure))
            }
            wakeUp.signal()
        }
    }
}
