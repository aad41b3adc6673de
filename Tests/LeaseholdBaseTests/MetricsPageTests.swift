import LeaseholdBase
import TestSupport
import XCTest

final class MetricsPageTests: XCTestCase {
    func testBucketsAreCumulativeAndIncludeTheirBound() {
        var (histogram, page) = (DurationHistogram(), MetricsPage())
        for seconds: Int64 in [-1, 1, 2, 61] { histogram.record(.seconds(seconds)) }
        page.addHistogram("a", "A.", histogram)
        for (bound, count) in [("0.0001", 1), ("0.5", 1), ("1.0", 2), ("60.0", 3), ("+Inf", 4)] {
            assertContains(page.text, "a_bucket{le=\"\(bound)\"} \(count)\n")
        }
        assertHasSuffix(page.text, "a_sum 64.0\na_count 4\n")
    }
}
