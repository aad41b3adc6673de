import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import XCTest

/// Requests of a client that downloads a snapshot.
extension SingleNode {
    mutating func request(_ request: SnapshotRequest) throws -> Response? {
        var body: [UInt8] = []
        request.encode(into: &body)
        return try self.request(.snapshot, body)
    }

    /// Repeats the request until the snapshot exists.
    mutating func beginDownload(atLeast index: LogIndex) throws -> SnapshotReference {
        for _ in 0..<200 {
            let response = try XCTUnwrap(try request(.begin(atLeast: index)))
            if response.header.kind == .snapshot,
                case .begun(let found) = try SnapshotResponse(decoding: response.body.span.bytes)
            {
                return found
            }
            XCTAssertEqual(try response.refusal().code, .inProgress)
            time += 100_000_000
            runTurn()
        }
        XCTFail("no snapshot was created")
        throw ByteDecodingError.invalid
    }

    mutating func downloadChunk(of reference: SnapshotReference, from offset: Int, count: Int = 700) throws
        -> SnapshotChunk
    {
        var response = try request(.chunk(reference, offset: offset, count: count))
        for _ in 0..<1_000 where response == nil {
            time += 10_000_000
            runTurn()
            response = try takeResponses().first
        }
        let got = try XCTUnwrap(response)
        guard case .chunk(let chunk) = try SnapshotResponse(decoding: got.body.span.bytes) else {
            throw ByteDecodingError.invalid
        }
        return chunk
    }

    mutating func downloadAll(_ reference: SnapshotReference) throws -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < reference.byteCount {
            bytes += try downloadChunk(of: reference, from: bytes.count).bytes
        }
        return bytes
    }
}

extension SingleNode.Response {
    /// The refusal in this response.
    func refusal() throws -> Refusal {
        XCTAssertEqual(header.kind, .refused)
        return try Refusal(decoding: body.span.bytes)
    }
}
