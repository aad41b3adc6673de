package import LeaseholdBase

/// What the cluster remembers about the work of a past tenure, from level 2 on.
package struct EndDetails: Hashable, Sendable {
    /// The occurrence, if the tenure was the run of a job. Otherwise empty.
    package var occurrence: String
    /// Why the work has failed, as its holder has reported in the release. Otherwise empty.
    package var failureReason: String
    /// The administrator's note if the claim was revoked, however it has ended afterwards.
    package var revocation: EndNote?

    package init(occurrence: String = "", failureReason: String = "", revocation: EndNote? = nil) {
        self.occurrence = occurrence
        self.failureReason = failureReason
        self.revocation = revocation
    }

    package var isEmpty: Bool { occurrence.isEmpty && failureReason.isEmpty && revocation == nil }

    /// Whether the work has succeeded or failed. Nil if that is unknown, or if the work has not begun or goes on
    /// elsewhere.
    /// - Parameters:
    ///   - reason: Why the tenure has ended.
    ///   - note: The note of that end.
    package func result(endedBy reason: EndReason, note: EndNote?) -> WorkResult? {
        if note == .succeeded { return .succeeded }
        let isFailedRun = !occurrence.isEmpty && reason.endsRun
        return isFailedRun || !failureReason.isEmpty ? .failed : nil
    }

    /// Layout: occurrence and reason with a two-byte length each, ``EndNote``.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(prefixedText: occurrence)
        bytes.append(prefixedText: failureReason)
        revocation.encode(into: &bytes)
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        occurrence = try reader.prefixedText()
        failureReason = try reader.prefixedText()
        revocation = try EndNote?(decoding: &reader)
    }
}

/// How the work under a lease has ended. The names are stable.
package enum WorkResult: String, Hashable, Sendable, CaseIterable {
    case succeeded
    case failed
}

extension EndReason {
    /// Whether this end of a job's tenure counts as a run. A cancel ends a grant that its client never used. After a
    /// transfer, the successor does the work. A restored claim belongs to another cluster.
    package var endsRun: Bool { self != .cancelled && self != .transferred && self != .restored }
}
