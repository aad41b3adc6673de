import LeaseholdBase
import LeaseholdClientCore
import XCTest

final class ClientScheduleTests: XCTestCase {
    func testExactlyTheDueClientsGetATurn() {
        var (schedule, random) = (ClientSchedule(), RandomSource(seed: 1))
        var deadlines = [MonotonicTime](repeating: .zero, count: 50)
        for client in deadlines.indices { schedule.schedule(client) }
        for step in 1...500 {
            let (now, woken) = (MonotonicTime(UInt64(step)), random.integer(in: 0...49))
            let expected = deadlines.indices.filter { deadlines[$0] <= now || $0 == woken }
            schedule.schedule(woken)
            XCTAssertEqual(schedule.deadline, .zero)
            schedule.scheduleDue(now: now)
            var found: [Int] = []
            while let client = schedule.takeNext() {
                found.append(client)
                deadlines[client] = client % 7 == 0 ? .never : MonotonicTime(UInt64(step + random.integer(in: 1...40)))
                schedule.setDeadline(deadlines[client], of: client)
            }
            XCTAssertEqual(found.sorted(), expected)
            XCTAssertEqual(schedule.deadline, deadlines.min())
        }
    }
}
