import Foundation
import LeaseModel
import Leasehold
import LeaseholdBase
import LeaseholdClientCore
import Testing

/// How the calendar and the system's time zones name the occurrences of jobs.
struct OccurrenceTests {
    @Test func occurrencesMatchTheVectorsOfAllLibraries() throws {
        let file = URL(filePath: #filePath).appending(path: "../../../Tools/clients/occurrences.json").standardized
        let vectors = try #require(JSONSerialization.jsonObject(with: Data(contentsOf: file)) as? [[String: Any]])
        #expect(vectors.count > 50)
        for vector in vectors {
            let (instant, zone) = (try #require(vector["instant"] as? Int), try #require(vector["zone"] as? String))
            var period: CalendarPeriod? = vector["period"] as? String == "week" ? .week : .month
            if let seconds = vector["period"] as? Int { period = CalendarPeriod(length: .seconds(Int64(seconds))) }
            let schedule = period.map { JobSchedule.calendar($0, zone: zone) }
            let request = try? schedule?.request(at: time(instant), maxAttempts: nil, isForced: false)
            #expect(request?.occurrence == vector["occurrence"] as? String, "\(vector)")
        }
    }

    /// Some systems list transitions only until the last change of the law. The rule then decides today's offset.
    @Test(arguments: [
        ("CET-1CEST,M3.5.0,M10.5.0/3", "2024-03-31T01:00:00Z", 60, 120),
        ("CET-1CEST,M3.5.0,M10.5.0/3", "2026-10-25T01:00:00Z", 120, 60),
        ("EST5EDT,M3.2.0,M11.1.0", "2026-11-01T06:00:00Z", -240, -300),
        ("<-04>4<-03>,M9.1.6/24,M4.1.6/24", "2024-04-07T03:00:00Z", -180, -240),
        ("<+1030>-10:30<+11>-11,M10.1.0,M4.1.0", "2024-10-05T15:30:00Z", 630, 660),
        ("<-02>2<-01>,M3.5.0/-1,M10.5.0/0", "2025-03-30T01:00:00Z", -120, -60),
        ("IST-1GMT0,M10.5.0,M3.5.0/1", "2024-10-27T01:00:00Z", 60, 0),
        ("<+0330>-3:30<+0430>,J79/24,J263/24", "2020-03-20T20:30:00Z", 210, 270),
        ("EST5EDT,0/0,J365/25", "2025-01-01T05:00:00Z", -240, -240),
        ("<+0545>-5:45", "2025-01-01T00:00:00Z", 345, 345),
    ])
    func yearlyRuleChangesTheOffset(rule: String, instant: String, minutesBefore: Int, minutesAfter: Int) throws {
        let rules = try load(file(rule: rule))
        let change = Int(try Date(instant, strategy: .iso8601).timeIntervalSince1970)
        #expect([change - 1, change].map { rules.offset(at: time($0)) / 60 } == [minutesBefore, minutesAfter])
    }

    @Test func truncatedFileIsRefusedAndDamagedFileNeverTraps() {
        let whole = file(rule: "<-04>4<-03>,M12.5.6/24,J1/-3")
        for index in whole.indices {
            #expect(throws: ByteDecodingError.self) { try load(Array(whole[..<index])) }
            for byte in [0, 1, 10, 48, 57, 128, 255] as [UInt8] {
                var damaged = whole
                damaged[index] = byte
                guard let rules = try? load(damaged) else { continue }
                #expect(CalendarPeriod.week.occurrence(at: .zero, in: rules) == "1970-W01")
                #expect(CalendarPeriod.month.occurrence(at: .never, in: rules) == "2554-07")
            }
        }
    }

    private func time(_ seconds: Int) -> WallTime { WallTime(UInt64(seconds) * 1_000_000_000) }

    private func load(_ file: [UInt8]) throws -> ZoneRules { try ZoneRules(file: file.span.bytes) }

    /// A file with one type, and one transition in 1970.
    private func file(rule: String) -> [UInt8] {
        func zeros(_ count: Int) -> [UInt8] { Array(repeating: 0, count: count) }
        let header: [UInt8] = Array("TZif2".utf8) + zeros(27) + [0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 0]
        return Array([header, zeros(11), header, zeros(15), Array("\n\(rule)\n".utf8)].joined())
    }
}
