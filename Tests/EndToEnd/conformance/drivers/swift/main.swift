// The driver of the Swift SDK. `../../README.md` describes its protocol.

import Foundation
import Leasehold
import Synchronization

let log = Log()
do {
    let timeout = ProcessInfo.processInfo.environment["DRIVER_TIMEOUT_MS"].flatMap { Int($0) }
    let client = try LeaseClient.fromEnvironment(
        requestTimeout: timeout.map { .milliseconds($0) }, eventHandlers: [log])
    try client.closeOnTerminationSignal()
    emit("ready")
    Thread.detachNewThread {
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        while let line = readLine() {
            do { try decoder.decode(Command.self, from: Data(line.utf8)).start(with: client) } catch {
                emitFailure(error, of: 0)
            }
        }
        Task { await client.close() }
    }
    try await client.run()
    // The body of a registration continues after its client has stopped.
    let remaining = tasks.withLock { Array($0.values) }
    for work in Work.running.withLock({ $0.values.joined() }) where work.registration != nil {
        work.orders.continuation.finish()
    }
    for task in remaining { await task.value }
    // The lease of an `acquire` stays a target after `close`.
    if hasAcquired.load(ordering: .relaxed), wasClosedByCommand.load(ordering: .relaxed) {
        signal(SIGTERM) { _ in _exit(0) }
        try await Task.sleep(for: .seconds(3_600))
    }
    if !log.blocks { await client.flushEvents() }
    // `exit` would wait for the lock of standard input.
    _exit(0)
} catch {
    emitFailure(error, of: 0)
    _exit(1)
}
