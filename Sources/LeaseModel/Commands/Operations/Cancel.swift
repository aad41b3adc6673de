package import LeaseholdBase

package struct Cancel: Hashable, Sendable {
    /// The request ID of the acquire.
    package var target: RequestID
    /// The lease that the acquire asked for. An empty name matches any lease, but then an acquire whose answer the
    /// client has already received is not found.
    package var name: String

    package init(target: RequestID, name: String) {
        self.target = target
        self.name = name
    }
}

/// A ``Cancel`` read in place.
package struct CancelView: ~Escapable {
    package let target: RequestID
    package let name: RawSpan

    @_lifetime(copy reader)
    init(_ reader: inout ByteReader) throws(ByteDecodingError) {
        target = try reader.requestID()
        name = try reader.slice(Int(try reader.uint16()))
    }

    func validationError(in request: RequestID) -> LeaseError? {
        // Clients cannot cancel the cluster's own requests.
        guard target.instance.rawValue > 0, target.instance != .cluster, target.sequence.rawValue > 0, target != request
        else { return .malformed }
        return ClaimView(name: name).validationError
    }
}

/// Layout: instance 8, sequence 8, name length 2, name.
extension Cancel {
    init(_ view: borrowing CancelView) { self.init(target: view.target, name: Text.string(view.name)) }

    func encode(into bytes: inout [UInt8]) {
        bytes.append(target)
        bytes.append(prefixedText: name)
    }
}
