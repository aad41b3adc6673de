import CommandLineToolkit
import LeaseModel
import LeaseholdBase
import LeaseholdCommand
import Testing

struct QuotaReportTests {
    private static let report = QuotaReport(quotas: [
        QuotaUsage(quota: Quota(prefix: "jobs/", maxClaims: 1_000), claimCount: 12),
        QuotaUsage(quota: Quota(prefix: "services/", maxClaims: 50), claimCount: nil),
    ])

    @Test func quotasShowTheirUse() {
        #expect(
            Self.report.json.text
                == #"[{"prefix": "jobs/", "limit": 1000, "claims": 12}, "#
                + #"{"prefix": "services/", "limit": 50, "claims": null}]"#)
        #expect(
            Self.report.table == """
                PREFIX       CLAIMS  LIMIT
                jobs/            12   1000
                services/  counting     50

                """)
        #expect(QuotaReport(quotas: []).table == "there are no quotas\n")
    }

    @Test func quotasAreWholeNumbersOrUnlimited() throws {
        #expect(try parseQuotaLimit("0") == 0 && parseQuotaLimit("64") == 64 && parseQuotaLimit("unlimited") == nil)
        for text in ["", "-1", "many", "4294967295", "1.5"] {
            #expect(throws: CommandError.self) { try parseQuotaLimit(text) }
        }
    }
}
