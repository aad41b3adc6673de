import CommandLineToolkit
import LeaseModel
import LeaseholdBase
import LeaseholdCommand
import TestSupport
import XCTest

final class QuotaReportTests: XCTestCase {
    private static let report = QuotaReport(quotas: [
        QuotaUsage(quota: Quota(prefix: "jobs/", maxClaims: 1_000), claimCount: 12),
        QuotaUsage(quota: Quota(prefix: "services/", maxClaims: 50), claimCount: nil),
    ])

    func testQuotasShowTheirUse() {
        XCTAssertEqual(
            Self.report.json.text,
            #"[{"prefix": "jobs/", "limit": 1000, "claims": 12}, "#
                + #"{"prefix": "services/", "limit": 50, "claims": null}]"#)
        XCTAssertEqual(
            Self.report.table,
            """
            PREFIX       CLAIMS  LIMIT
            jobs/            12   1000
            services/  counting     50

            """)
        XCTAssertEqual(QuotaReport(quotas: []).table, "there are no quotas\n")
    }

    func testQuotasAreWholeNumbersOrUnlimited() throws {
        XCTAssertEqual(try parseQuotaLimit("0"), 0)
        XCTAssertEqual(try parseQuotaLimit("64"), 64)
        XCTAssertNil(try parseQuotaLimit("unlimited"))
        for text in ["", "-1", "many", "4294967295", "1.5"] {
            assertThrows(CommandError.self) { try parseQuotaLimit(text) }
        }
    }
}
