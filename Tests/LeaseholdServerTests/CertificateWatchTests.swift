import LeaseholdBase
import LeaseholdReplica
import LeaseholdServer
import LeaseholdSystem
import XCTest

final class CertificateWatchTests: XCTestCase {
    /// A folder whose files are one word. Only words in `usable` can be loaded.
    private struct Folder {
        static let day = CertificateValidity(from: .zero, until: WallTime.zero + .seconds(86_400))
        var watch = CertificateWatch("first", day, path: "tls")
        var usable = ["first", "second"]
        var loadCount = 0

        /// Returns the events of a check. Nil files cannot be read.
        mutating func check(_ files: String?, at seconds: Int64) -> [String] {
            let now = TimeReading(
                monotonic: MonotonicTime.zero + .seconds(seconds), wall: WallTime.zero + .seconds(seconds))
            var watch = watch
            defer { self.watch = watch }
            let found: Result<String, TLSError> = files.map { .success($0) } ?? .failure(.failed("missing"))
            return watch.check(found, now: now) { (files) throws(TLSError) in
                loadCount += 1
                // Some real reasons contain the time, too.
                guard usable.contains(files) else { throw .failed("unusable at \(seconds)") }
                return Self.day
            }.map(\.event)
        }
    }

    func testEachRejectedFileIsLoggedOnce() {
        var folder = Folder()
        for (round, files) in ["bad", "worse", nil].enumerated() {
            let events = (0..<20).map { folder.check(files, at: Int64(20 * round + $0)) }
            XCTAssertEqual(events, [[], ["certificate_invalid"]] + Array(repeating: [], count: 18))
            XCTAssertEqual(folder.watch.files, "first")
            XCTAssertNotNil(folder.watch.rejection)
        }
        XCTAssertEqual(folder.loadCount, 2 * 5)
        XCTAssertEqual(folder.check("first", at: 60), [])
        XCTAssertNil(folder.watch.rejection)
    }

    func testFilesInTheMiddleOfAChangeAreNotReported() {
        var folder = Folder()
        XCTAssertEqual(folder.check("half", at: 0), [])
        XCTAssertTrue(folder.watch.needsSecondCheck)
        XCTAssertNil(folder.watch.rejection)
        XCTAssertEqual(folder.check("second", at: 1), ["certificate_loaded"])
        XCTAssertFalse(folder.watch.needsSecondCheck)
        XCTAssertEqual(folder.watch.files, "second")
    }

    func testFilesThatBecomeValidAreLoaded() {
        var folder = Folder()
        XCTAssertEqual(folder.check("early", at: 0) + folder.check("early", at: 1), ["certificate_invalid"])
        folder.usable.append("early")
        XCTAssertEqual(folder.check("early", at: 11), ["certificate_loaded"])
        XCTAssertNil(folder.watch.rejection)
    }

    func testCertificateOfOneDayWarnsThreeTimes() {
        var folder = Folder()
        let minutes = (Int64(0)..<1_500).filter { folder.check("first", at: $0 * 60) == ["certificate_expires"] }
        XCTAssertEqual(minutes, [1_081, 1_321, 1_411], "after 18, 22 and 23.5 hours")
    }
}
