import Foundation
import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import Testing

@testable import Leasehold

/// The runs that a cron expression describes.
struct CronScheduleTests {
    /// - Parameter expression: Several expressions are separated by `|`.
    private func run(_ expression: String, at instant: String, zone: String = "Europe/Berlin") throws -> ScheduledRun {
        let seconds = try Date(instant, strategy: .iso8601).timeIntervalSince1970
        return try JobSchedule.cron(expression.split(at: "|", omittingEmptySubsequences: false), zone: zone)
            .run(at: WallTime(UInt64(seconds) * 1_000_000_000), maxAttempts: nil, isForced: false)
    }

    /// Each row has the start of a run, its occurrence, its period in minutes, and the seconds until the next run.
    @Test(
        arguments: [
            ("0 9 * * 1-5", "2027-01-08T08:00:02Z", "2027-01-08T09:00+01:00", 4_320, 259_198),
            ("0 9 * * MON-fri", "2027-01-10T08:00:00Z", "2027-01-08T09:00+01:00", 4_320, 86_400),
            // The tolerance is a tenth of the preceding gap, and at most a minute.
            ("0 9 * * 1-5", "2027-01-11T07:59:00Z", "2027-01-11T09:00+01:00", 1_440, 86_460),
            ("0,1 9 * * *", "2027-01-08T08:00:53Z", "2027-01-08T09:00+01:00", 1, 7),
            ("0,1 9 * * *", "2027-01-08T08:00:54Z", "2027-01-08T09:01+01:00", 1_439, 86_346),
            // The times of several expressions are their union.
            ("0 12 * * *|30 17 * * *", "2027-01-08T11:00:00Z", "2027-01-08T12:00+01:00", 330, 19_800),
            ("0 12 * * *|30 17 * * *", "2027-01-08T16:29:30Z", "2027-01-08T17:30+01:00", 1_110, 66_630),
            // Either field of days is enough.
            ("0 0 13 * 7", "2027-01-11T00:00:00Z", "2027-01-10T00:00+01:00", 4_320, 169_200),
            ("@weekly", "2027-01-11T00:00:00Z", "2027-01-10T00:00+01:00", 10_080, 514_800),
            ("0 0 29 feb *", "2096-02-28T23:00:00Z", "2096-02-29T00:00+01:00", 366 * 1_440, 2_921 * 86_400),
            // A fixed time runs when the skipped hour ends, and in the first copy of the repeated hour.
            ("30 2 * * *", "2027-03-28T01:00:00Z", "2027-03-28T03:00+02:00", 1_410, 84_600),
            ("30 2 * * *", "2027-10-31T01:30:00Z", "2027-10-31T02:30+02:00", 1_500, 86_400),
            // A star follows the clock.
            ("0/30 0/1 * * *", "2027-10-31T01:30:00Z", "2027-10-31T02:30+01:00", 30, 1_800),
            ("*/30 2 * * *", "2027-03-28T01:00:00Z", "2027-03-27T02:30+01:00", 2_790, 82_800),
            ("30 * * * *", "2027-10-31T01:30:00Z", "2027-10-31T02:30+01:00", 60, 3_600),
        ] as [(String, String, String, Int64, Int64)])
    func runBelongsToTheLatestTime(expression: String, start: String, name: String, minutes: Int64, next: Int64) throws
    {
        let run = try run(expression, at: start)
        #expect(run.request == JobRequest(name, period: .seconds(60 * minutes)))
        #expect(run.nextRunIn == .seconds(next))
    }

    @Test(
        arguments: [
            ("0/20 * * * *", "0-59/20 * * * *"), ("0 9 ? * MON", "0 9 * * MON"), ("0 9 */1 * 1-5", "0 9 * * 1-5"),
            ("0 9 13 * */1", "0 9 13 * *"), ("0 9 * * 1/2", "0 9 * * 1,3,5"), ("0\u{A0}9 * * 1-5\r\n", "0 9 * * 1-5"),
        ])
    func formOfKubernetesEqualsThatOfCron(form: String, plain: String) throws {
        for start in ["2027-01-08T12:00:00Z", "2027-01-10T12:00:00Z"] {
            #expect(try run(form, at: start) == run(plain, at: start))
        }
    }

    @Test(
        arguments: [
            ("0 9 * * *", "09:15:00", nil), ("0 9 * * *", "09:15:01", "09:15"), ("*/10 * * * *", "09:05:00", nil),
            ("*/10 * * * *", "09:05:01", "09:05"), ("*/3 * * * *", "09:01:59", nil),
            ("*/3 * * * *", "09:02:00", "09:02"),
            ("0 9 * * *", "08:59:30", nil),
        ] as [(String, String, String?)])
    func startIsLateAfterFifteenMinutesOrHalfTheGap(expression: String, start: String, late: String?) throws {
        let run = try run(expression, at: "2027-01-08T\(start)Z", zone: "UTC")
        #expect(run.lateStart == late.map { "2027-01-08T\($0)Z" })
    }

    @Test(
        arguments: [
            ("0 0 30 2 *", "never fires"), ("@reboot", "boots"), ("@every 5m", "@hourly"), ("", "0 fields"),
            ("0 0 9 * * ?", "Quartz"), ("0 0 9 * * ? 2027", "Quartz"), ("0 0 */2 * 1", "either one"),
            ("0 0 1 * */2", "either one"), ("60 * * * *", "0 to 59"), ("0 0 L * *", "day of the month"),
            ("*/0 * * * *", "above 0"), ("0 0 * * fri-sun", "write 7"),
            ("1,,2 * * * *", "minute"), ("0 0 * * monday", "sun to sat"), ("CRON_TZ=UTC 0 0 * * *", "time zone"),
        ])
    func expressionIsRefusedWithItsCause(expression: String, cause: String) {
        let error = #expect(throws: LeaseholdError.self) { try run(expression, at: "2027-01-08T00:00:00Z") }
        #expect(error?.description.contains(cause) == true, "\(String(describing: error))")
    }
}
