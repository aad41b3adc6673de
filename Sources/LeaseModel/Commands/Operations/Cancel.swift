package import LeaseholdBase

package struct Cancel: Hashable, Sendable {
    /// The request ID of the acquire.
    package var target: RequestID
    /// The lease that the acquire asked for. An empty name matches any lease, but then an acquire whose answer the
    /// client has already received is not found.
    package var name: String
    /// The ``Acquire/nonce`` of an acquire whose outcome is unknown, or zero. The cancel then spares the claim of a copy
    /// of the process, and finds the acquire only while it counts as unanswered.
    package var nonce: UInt64

    package init(target: RequestID, name: String, nonce: UInt64 = 0) {
        (self.target, self.name, self.nonce) = (target, name, nonce)
    }
}

/// A ``Cancel`` read in place.
package struct CancelView: ~Escapable {
    package let target: RequestID
    package let name: RawSpan
    package let nonce: UInt64

    @_lifetime(copy reader)
    init(_ reader: inout ByteReader) throws(ByteDecodingError) {
        target = try reader.requestID()
        name = try reader.slice(Int(try reader.uint16()))
        nonce = reader.remaining >= 8 ? try reader.uint64() : 0
    }

    func validationError(in request: RequestID) -> LeaseError? {
        // Clients cannot cancel the cluster's own requests.
        guard target.instance.rawValue > 0, target.instance != .cluster, target.sequence.rawValue > 0, target != request
        else { return .malformed }
        return ClaimView(name: name).validationError
    }
}

/// Layout: instance 8, sequence 8, name length 2, name, and nonce 8 unless it is zero.
extension Cancel {
    init(_ view: borrowing CancelView) {
        self.init(target: view.target, name: Text.string(view.name), nonce: view.nonce)
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.append(target)
        bytes.append(prefixedText: name)
        if nonce != 0 { bytes.append(uint64: nonce) }
    }
}
