import LeaseholdBase
import Testing

@testable import Leasehold

/// Calls that wait for their turn, without a client.
struct WaitingCallsTests {
    /// Appends a call whose caller has already been resumed.
    private func append(deadline: UInt64, to waiting: inout WaitingCalls) async {
        _ = await withCheckedContinuation { (continuation: CheckedContinuation<CallResult, Never>) in
            waiting.append(
                WaitingCalls.Entry(
                    call: TypedCall(CoreRequest.get("a", .stale), timeout: nil), continuation: continuation,
                    deadline: MonotonicTime(deadline)))
            continuation.resume(returning: .success(()))
        }
    }

    /// Otherwise the client's thread would wake up at once in every turn after a burst.
    @Test func emptyQueuesHaveNoDeadline() async {
        var waiting = WaitingCalls()
        await append(deadline: 20, to: &waiting)
        await append(deadline: 10, to: &waiting)
        #expect(waiting.nextDeadline == MonotonicTime(10))

        waiting.removeFirst(of: .others) { entry in entry.deadline == MonotonicTime(20) }
        #expect(waiting.count == 1 && waiting.nextDeadline == MonotonicTime(10))
        waiting.removeFirst(of: .others) { _ in true }
        #expect(waiting.isEmpty && waiting.nextDeadline == .never)

        await append(deadline: 30, to: &waiting)
        #expect(waiting.nextDeadline == MonotonicTime(30))
        #expect(waiting.remove { _ in true }.count == 1)
        #expect(waiting.isEmpty && waiting.nextDeadline == .never)
    }
}
