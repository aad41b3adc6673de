#if SANITIZER
import LeaseholdBase
import LeaseholdSystem
import XCTest

/// Misuses production code on purpose. `Tools/scripts/check-sanitizers` fails unless its sanitizer reports the fault.
final class PlantedFaults: XCTestCase {
    private final class UnlockedQueue: @unchecked Sendable {
        var bytes = ByteQueue(limit: 1)
    }

    /// Two threads change one queue without a lock.
    func testRace() throws {
        let queue = UnlockedQueue()
        let thread = try SystemThread(name: "planted-race") { queue.bytes.removeAll() }
        // Sleeping orders nothing. It keeps the accesses apart, because the sanitizer can miss simultaneous ones.
        Thread.sleep(forTimeInterval: 0.2)
        queue.bytes.removeAll()
        thread.join()
    }

    /// The checksum reads one byte beyond an allocation.
    func testOverrun() {
        let memory = UnsafeMutableRawPointer.allocate(byteCount: 64, alignment: 8)
        defer { memory.deallocate() }
        _ = CRC32C.checksum(RawSpan(_unsafeStart: memory, byteCount: 65))
    }
}
#endif
