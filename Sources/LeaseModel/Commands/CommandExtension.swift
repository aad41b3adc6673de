internal import LeaseholdBase

/// The fields that follow the operation of a ``Command``, which describes their layout.
struct CommandExtension {
    static var nextRunBytes: Int { 6 }

    var wantedRecordCount = 0
    var credential = CredentialID(0)
    var nextRunIn: Nanoseconds?

    var byteCount: Int {
        if nextRunIn != nil { return 10 + Self.nextRunBytes }
        if credential.rawValue > 0 { return 10 }
        return wantedRecordCount > 0 ? 2 : 0
    }

    func encode(into bytes: inout [UInt8]) {
        if byteCount >= 2 { bytes.append(uint16: UInt16(clamping: wantedRecordCount)) }
        if byteCount >= 10 { bytes.append(uint64: credential.rawValue) }
        if let nextRunIn { Self.encode(nextRunIn: nextRunIn, into: &bytes) }
    }

    static func encode(nextRunIn time: Nanoseconds, into bytes: inout [UInt8]) {
        let milliseconds = min(max(time, .zero), Limits.nextRun).milliseconds
        bytes.append(uint32: UInt32(truncatingIfNeeded: milliseconds))
        bytes.append(uint16: UInt16(milliseconds >> 32))
    }
}

extension CommandExtension {
    init(decoding bytes: RawSpan) throws(ByteDecodingError) {
        self.init()
        var reader = ByteReader(bytes)
        guard reader.remaining >= 2 else { return }
        wantedRecordCount = Int(try reader.uint16())
        guard reader.remaining >= 8 else { return }
        credential = CredentialID(try reader.uint64())
        guard reader.remaining >= Self.nextRunBytes else { return }
        let low = Int64(try reader.uint32())
        let high = Int64(try reader.uint16())
        nextRunIn = .milliseconds(min(high << 32 | low, Int64(Limits.nextRun.milliseconds)))
    }
}
