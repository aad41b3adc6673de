import LeaseholdBase
import TestSupport
import XCTest

final class CalendarTimeTests: XCTestCase {
    func testTimesAreFormattedInUTC() {
        let cases: [(seconds: Int, text: String)] = [
            (0, "1970-01-01 00:00:00"), (68_169_600, "1972-02-29 00:00:00"), (951_782_399, "2000-02-28 23:59:59"),
            (951_868_800, "2000-03-01 00:00:00"), (1_797_622_867, "2026-12-18 19:41:07"),
            (1_735_689_599, "2024-12-31 23:59:59"), (4_107_542_400, "2100-03-01 00:00:00"),
        ]
        forEachCase(cases) { seconds, text in
            XCTAssertEqual(calendarTime(WallTime(UInt64(seconds) * 1_000_000_000 + 999)), text)
        }
    }
}
