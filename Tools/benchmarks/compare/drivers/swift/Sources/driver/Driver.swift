import Glibc
import Leasehold

/// Times the calls of the SDK. `calls.py` describes the protocol. Foundation would slow down the start of the process.
@main enum Driver {
    /// Makes one call. Its argument is a number that no earlier call of this caller had.
    typealias Operation = @Sendable (Int) async throws -> Void

    struct Failure: Error {
        let message: String
    }

    static func main() async throws {
        let client = try LeaseClient.fromEnvironment()
        var operations: [Operation] = []
        var leases: [Lease] = []
        var callCount = 0
        while let words = readLine()?.split(separator: " ").map(String.init) {
            if words[0] == "prepare", let size = Int(words[2]) {
                operations = []
                for name in words[3...] {
                    operations.append(try await prepare(words[1], name, size, client, holding: &leases))
                }
            } else if words[0] == "measure", let seconds = Double(words[1]) {
                let began = ContinuousClock.now
                let count = try await measure(operations, from: callCount, until: began + .seconds(seconds))
                print((ContinuousClock.now - began) / .seconds(1) / Double(count))
                fflush(nil)
                callCount += count
            } else if let isDone = await perform(words, with: client, holding: &leases) {
                print(isDone)
                fflush(nil)
            } else {
                throw Failure(message: "unknown request: \(words)")
            }
        }
        for lease in leases { try await lease.release() }
        await client.close()
    }

    /// Performs a request of `probe/swift.go`, and returns whether it has succeeded. Nil for any other request.
    static func perform(_ words: [String], with client: LeaseClient, holding held: inout [Lease]) async -> Bool? {
        do {
            switch words[0] {
            case "acquire":
                held.append(try await client.acquire(words[1], ttl: .seconds(Double(words[2]) ?? 0), wait: .forever))
            case "check": try held.last?.check()
            case "release": try await held.popLast()?.release()
            default: return nil
            }
            return true
        } catch {
            return false
        }
    }

    /// Returns the number of calls.
    static func measure(_ operations: [Operation], from first: Int, until end: ContinuousClock.Instant) async throws
        -> Int
    {
        try await withThrowingTaskGroup(of: Int.self) { group in
            for operation in operations {
                group.addTask {
                    var count = 0
                    repeat {
                        try await operation(first + count)
                        count += 1
                    } while ContinuousClock.now < end
                    return count
                }
            }
            var total = 0
            for try await count in group { total += count }
            return total
        }
    }

    static func prepare(
        _ call: String, _ name: String, _ size: Int, _ client: LeaseClient, holding held: inout [Lease]
    ) async throws -> Operation {
        switch call {
        case "lock", "queue":
            return { _ in try await client.withLease(name, wait: .forever) { _ in } }
        case "save":
            let lease = try await client.acquire(name)
            held.append(lease)
            let content = [UInt8](repeating: UInt8(ascii: "x"), count: size)
            return { _ in _ = try await lease.save(content) }
        case "check":
            let lease = try await client.acquire(name)
            held.append(lease)
            return { _ in _ = try await client.check(name, token: lease.token) }
        case "job":
            return { number in
                let result = try await client.runJob(name, onceFor: "run-\(number)") { _ in }
                guard case .ran = result else { throw Failure(message: "the job was skipped") }
            }
        case "list":
            return { _ in
                var page = try await client.list(prefix: name)
                var leases = page.leases
                while page.hasMore, let last = page.leases.last {
                    page = try await client.list(prefix: name, after: last.name)
                    leases += page.leases
                }
                guard leases.count == size else { throw Failure(message: "the list has \(leases.count) leases") }
            }
        default:
            throw Failure(message: "unknown call: \(call)")
        }
    }
}
