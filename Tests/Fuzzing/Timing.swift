#if TIMED
import Glibc

/// The processor time that an input may take for each started 64 KiB on any machine, in nanoseconds.
private let timeLimit = 5_000_000
private let unitBytes = 64 << 10

/// libFuzzer keeps an input that sets a new one of these bytes. Each stands for a 32nd of the limit, so that the search
/// continues with the most expensive inputs.
@section("__libfuzzer_extra_counters") @used
nonisolated(unsafe) private var costLevels: (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)
/// The highest time so far, in nanoseconds for each started 64 KiB.
nonisolated(unsafe) private var highestCost = 0

private func threadTime() -> Int {
    var time = timespec()
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
    return time.tv_sec * 1_000_000_000 + time.tv_nsec
}

/// The limit for a slow or busy machine: twice the time that the standard library needs now for 64 KiB of invalid UTF-8.
private func measureRelativeLimit() -> Int {
    let invalid = [UInt8](repeating: 0xF4, count: unitBytes)
    let start = threadTime()
    precondition(!String(decoding: invalid, as: UTF8.self).isEmpty)
    return 2 * (threadTime() - start)
}

/// Handles an input, and ends the process if that takes too long.
func runTimed(_ input: [UInt8], _ run: ([UInt8]) -> Void) {
    let units = max(1, (input.count + unitBytes - 1) / unitBytes)
    var (cost, relativeLimit) = (Int.max, Int.max)
    // Other processes, page faults and lazy initialization only ever add time. So a new record must repeat.
    for attempt in 0..<12 {
        if attempt >= 4 { usleep(cost > timeLimit ? 100_000 : 0) }
        let start = threadTime()
        run(input)
        cost = min(cost, (threadTime() - start) / units)
        // Noise does not make an input a hundred times too slow twice.
        if cost <= highestCost || attempt > 0 && cost > 100 * timeLimit { break }
        relativeLimit = min(relativeLimit, measureRelativeLimit())
    }
    if cost > highestCost {
        let limit = max(timeLimit, relativeLimit)
        guard cost <= limit else {
            fatalError("too slow: \(cost / 1_000) µs for each 64 KiB, and the limit is \(limit / 1_000) µs")
        }
        highestCost = cost
        let line = "highest_cost_us: \(cost / 1_000)\n"
        write(STDERR_FILENO, line, line.utf8.count)
    }
    withUnsafeMutableBytes(of: &costLevels) { $0[min(cost, timeLimit) * ($0.count - 1) / timeLimit] = 1 }
}

@_silgen_name("LLVMFuzzerMutate")
private func mutate(_ bytes: UnsafeMutablePointer<UInt8>, _ count: Int, _ capacity: Int) -> Int

/// Adds a mutation to those of libFuzzer, which rarely make long inputs: it repeats a part of the input, or inserts runs of
/// combining marks in the order that is the most expensive to normalize.
@_cdecl("LLVMFuzzerCustomMutator")
public func mutateInput(_ bytes: UnsafeMutablePointer<UInt8>, _ count: Int, _ capacity: Int, _ seed: CUnsignedInt)
    -> Int
{
    guard seed.isMultiple(of: 4), count > 0, count < capacity else { return mutate(bytes, count, capacity) }
    var input = Array(UnsafeBufferPointer(start: bytes, count: count))
    var state = seed
    func draw(_ limit: Int) -> Int { Int(rand_r(&state)) % limit }
    let (start, room) = (draw(count), (capacity - count) >> (draw(3) * 2))
    let parts =
        switch draw(4) {
        case 0: [Array("\u{301}".utf8), Array("\u{316}".utf8)]
        case 1: [Array("%CC%81".utf8), Array("%CC%96".utf8)]
        default: [Array(input[start...].prefix(1 + draw(1 << draw(8))))]
        }
    input.insert(
        contentsOf: parts.flatMap { repeatElement($0, count: room / parts.count / $0.count).joined() }, at: start)
    bytes.update(from: input, count: input.count)
    return input.count
}
#endif
