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
            let schedule = period.map { JobSchedule.calendar($0, at: vector["at"] as? String, zone: zone) }
            let request = try? schedule?.run(at: time(instant), maxAttempts: nil, isForced: false).request
            #expect(request?.occurrence == vector["occurrence"] as? String, "\(vector)")
        }
    }

    @Test(
        arguments: [
            (CalendarPeriod.month, nil, nil, "--at '28 22:00' --zone Europe/Berlin"),
            (.week, nil, "UTC", "as in --at 'Sun 22:00'"), (.day, "03:00", nil, "--zone UTC"),
            (.minutes(72), nil, nil, "--at '00:05'"), (.day, "03:00", "EST", "America/New_York"),
            (.minutes(60), nil, "MST", "America/Denver"), (.day, "03:00", "GMT", "UTC or Europe/London"),
        ] as [(CalendarPeriod, String?, String?, String)])
    func scheduleThatCouldSkipARunIsRefused(period: CalendarPeriod, at: String?, zone: String?, advice: String) {
        let error = #expect(throws: LeaseholdError.self) {
            try JobSchedule.calendar(period, at: at, zone: zone)
                .run(at: time(0), maxAttempts: nil, isForced: false, spelling: .flags)
        }
        #expect(error?.description.contains(advice) == true)
    }

    @Test(arguments: ["UTC", "Europe/Berlin", "America/Santiago", "Australia/Lord_Howe", "Asia/Kathmandu"])
    func retryNeverTakesTheOccurrenceOfTheNextFiring(zone: String) throws {
        var calendar = Calendar(identifier: .gregorian)
        calendar.timeZone = try #require(TimeZone(identifier: zone))
        let rules = try load(Array(Data(contentsOf: URL(filePath: "/usr/share/zoneinfo/" + zone))))
        var random = RandomSource(seed: UInt64(zone.utf8.count))
        for round in 0..<200 {
            var when = DateComponents(hour: random.integer(in: 4...22), minute: random.integer(in: 0...59), second: 0)
            var text = String(format: "%d:%02d", when.hour ?? 0, when.minute ?? 0)
            let period: CalendarPeriod = [.minutes(60), .day, .week, .month][round % 4]
            switch period {
            case .minutes: when.hour = nil
            case .day: break
            case .week: (when.weekday, text) = (1, "Sun " + text)
            case .month:
                when.day = random.integer(in: 1...28)
                text = "\(when.day ?? 0) " + text
            }
            func firing(after second: Int) throws -> Int {
                let date = Date(timeIntervalSince1970: Double(second))
                let next = calendar.nextDate(after: date, matching: when, matchingPolicy: .nextTime)
                return Int(try #require(next).timeIntervalSince1970)
            }
            let first = try firing(after: 1_704_067_200 + random.integer(in: 0...31_000_000))
            let second = try firing(after: first)
            let schedule = try #require(FiringTime(text, in: period))
            let starts = [first + random.integer(in: -60...60), random.integer(in: first...(second - 61)), second - 61]
            let names = Set(starts.map { schedule.occurrence(at: time($0), in: rules) })
            #expect(names == [period.occurrence(at: time(first), in: rules)], "\(text) at \(first)")
            #expect(!names.contains(schedule.occurrence(at: time(second + random.integer(in: -60...60)), in: rules)))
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
