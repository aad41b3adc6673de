import LeaseholdBase
import Testing

struct MetricsPageTests {
    @Test func bucketsAreCumulativeAndIncludeTheirBound() {
        var (histogram, page) = (DurationHistogram(), MetricsPage())
        for seconds: Int64 in [-1, 1, 2, 61] { histogram.record(.seconds(seconds)) }
        page.addHistogram("a", "A.", histogram)
        for (bound, count) in [("0.0001", 1), ("0.5", 1), ("1.0", 2), ("60.0", 3), ("+Inf", 4)] {
            #expect(page.text.contains("a_bucket{le=\"\(bound)\"} \(count)\n"))
        }
        #expect(page.text.hasSuffix("a_sum 64.0\na_count 4\n"))
    }
}
