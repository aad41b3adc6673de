package import CommandLineToolkit
package import LeaseholdBase
internal import LeaseholdSystem

/// The options of a benchmark.
package struct BenchOptions: Sendable {
    /// The kinds of load.
    package enum Workload: String, CaseIterable, Sendable {
        /// Acquires leases with distinct names and keeps them.
        case acquire
        /// Renews leases that were acquired before.
        case renew
        /// Acquires and releases one lease repeatedly.
        case cycle
        /// Reads held leases, linearizably.
        case read
        /// Changes leases that all connections watch.
        case watch
        /// Holds one lease for each of many clients.
        case fleet
    }

    /// The kind of load.
    package var workload: Workload
    /// The number of connections, each with its own client.
    package var connections = 64
    /// The number of requests in flight per connection.
    package var depth = 1
    /// The duration; nil if only the count ends the benchmark.
    package var duration: Nanoseconds? = .seconds(5)
    /// The number of operations; nil if only the duration ends the benchmark.
    package var count: Int?
    /// The TTL of the leases.
    package var ttl = Nanoseconds.seconds(60)
    /// The prefix of the lease names.
    package var prefix: String
    /// The number of claims per renewal request.
    package var leasesPerRenew = 1
    /// The number of changes per second for watchers.
    package var changes = 1_000
    /// The timeout of one operation.
    package var timeout = Nanoseconds.seconds(10)

    /// Creates default options.
    package init(_ workload: Workload, prefix: String) {
        self.workload = workload
        self.prefix = prefix
    }

    /// The number of requests in flight.
    package var workerCount: Int { connections * depth }

    /// Reads the options from the command line.
    package init(_ arguments: Arguments) throws(CommandError) {
        let words = Workload.allCases.map(\.rawValue)
        let text = arguments.positionals.first ?? ""
        guard let workload = Workload(rawValue: text) else {
            let hint = closestMatch(to: text, among: words).map { "; did you mean \($0)?" } ?? ""
            throw CommandError(
                .usage, "WORKLOAD is one of \(words.joined(separator: ", ")), not '\(text)'\(hint)")
        }
        self.init(workload, prefix: arguments.positionals.dropFirst().first ?? Self.freshPrefix())
        connections = try arguments.integer("connections", in: 1...100_000) ?? connections
        depth = try arguments.integer("depth", in: 1...1_024) ?? depth
        count = try arguments.integer("count", in: 1...1_000_000_000)
        if let time = try arguments.duration("duration") {
            guard time >= .seconds(1), time <= .seconds(86_400) else {
                throw CommandError(.usage, "--duration takes 1s to 24h")
            }
            duration = time
        } else if count != nil {
            duration = nil
        }
        ttl = try arguments.duration("ttl") ?? ttl
        leasesPerRenew = try arguments.integer("leases-per-renew", in: 1...1_000) ?? leasesPerRenew
        changes = try arguments.integer("changes", in: 1...100_000) ?? changes
        timeout = try arguments.timeout()
    }

    /// A random prefix, because leases of an earlier run may still be held.
    private static func freshPrefix() -> String {
        let random = (try? SystemRandom.next()) ?? SystemClocks.monotonic.rawValue
        return "bench/\(hexadecimal(random, digits: 6))/"
    }

    /// A lease name: the prefix and twelve digits.
    package func name(_ number: Int) -> String {
        let digits = 12
        let prefix = prefix.utf8
        return unsafe String(unsafeUninitializedCapacity: prefix.count + digits) { buffer in
            var index = 0
            for byte in prefix {
                unsafe buffer[index] = byte
                index += 1
            }
            var rest = number
            for digit in stride(from: index + digits - 1, through: index, by: -1) {
                unsafe buffer[digit] = UInt8(ascii: "0") + UInt8(rest % 10)
                rest /= 10
            }
            return index + digits
        }
    }
}
