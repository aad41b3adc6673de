import LeaseholdBase
import TestSupport
import XCTest

@testable import LeaseholdJournal

final class SegmentHeaderTests: XCTestCase {
    /// Recovery would overflow when it computes the previous or the next batch.
    func testFirstBatchMustHaveNeighbors() {
        forEachCase([0, 1, UInt64.max]) { (firstBatch: UInt64) in
            let header = SegmentHeader(
                identity: JournalIdentity(node: NodeID(2), incarnation: Incarnation(9)), segmentID: 1,
                firstIndex: LogIndex(1), firstBatch: firstBatch, previousTerm: .zero, term: Term(3))
            var bytes = [UInt8](repeating: 0, count: JournalFormat.segmentHeaderBytes)
            header.encode(over: &bytes, at: 0)
            let reading = SegmentHeader.read(bytes.span.bytes)
            XCTAssertEqual(reading, (firstBatch == 1 ? .header(header) : .invalid))
        }
    }
}
