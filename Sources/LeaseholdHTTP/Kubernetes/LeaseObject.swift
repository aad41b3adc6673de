internal import LeaseModel
internal import LeaseholdBase

package struct ObjectName: Hashable, Sendable, CustomStringConvertible {
    let namespace: String
    let name: String

    init(namespace: String, name: String) { (self.namespace, self.name) = (namespace, name) }

    /// The object of a lease `k8s/NAMESPACE/NAME`. Nil for other names.
    init?(leaseName: String) {
        let parts = leaseName.split(at: "/", omittingEmptySubsequences: false)
        guard parts.count == 3 else { return nil }
        self.init(namespace: parts[1], name: parts[2])
    }

    var leaseName: String { "\(ReservedNamespace.kubernetes.rawValue)\(namespace)/\(name)" }

    /// The name as Kubernetes writes it in errors.
    package var description: String { "leases.coordination.k8s.io \"\(name)\"" }

    /// Checks the rules of Kubernetes for names, and the length of the lease name.
    func validate() throws(HTTPError) {
        guard Self.isDNSName(namespace), !namespace.contains("."), Self.isDNSName(name) else {
            throw .invalid(
                "metadata.name and metadata.namespace must consist of lower case letters, digits and '-', and must start "
                    + "and end with a letter or digit; a name may also contain '.'")
        }
        guard leaseName.utf8.count <= Limits.nameBytes else {
            throw .invalid("k8s/NAMESPACE/NAME can have at most \(Limits.nameBytes) bytes")
        }
    }

    private static func isDNSName(_ text: String) -> Bool {
        func isAlphanumeric(_ byte: UInt8) -> Bool { (0x61...0x7A).contains(byte) || (0x30...0x39).contains(byte) }
        guard let first = text.utf8.first, let last = text.utf8.last else { return false }
        return isAlphanumeric(first) && isAlphanumeric(last)
            && text.withBytes { bytes in
                bytes.allSatisfy { isAlphanumeric($0) || $0 == UInt8(ascii: "-") || $0 == UInt8(ascii: ".") }
            }
    }
}

/// A Lease object of the group `coordination.k8s.io/v1`, with the fields that Leasehold keeps.
package struct LeaseObject: Hashable, Sendable {
    /// A label or an annotation.
    struct Pair: Hashable, Sendable {
        var key: String
        var value: String
    }

    /// The annotation with the fencing token of the last holder. Copies that clients send back are ignored.
    static let tokenAnnotation = "leasehold/fencing-token"
    /// The most labels, and the most annotations. The JSON parser must be able to read a stored object.
    private static let maxPairs = 128
    static let apiVersion = "coordination.k8s.io/v1"

    var name = ""
    var namespace = ""
    var uid = ""
    var resourceVersion = ""
    var createdAt: MicroTime?
    /// Sorted by key.
    var labels: [Pair] = []
    /// Sorted by key, without ``tokenAnnotation``.
    var annotations: [Pair] = []
    var token = FencingToken(0)

    var holderIdentity: String?
    var durationSeconds: Int32?
    var acquireTime: MicroTime?
    var renewTime: MicroTime?
    var transitions: Int32?
    /// Whether the object sets `strategy` or `preferredHolder`.
    var isCoordinated = false

    /// The holder's identity, or an empty string.
    var holder: String { holderIdentity ?? "" }

    var duration: LeaseDuration? { durationSeconds.map(LeaseDuration.init) }

    /// The value of a label.
    /// - Complexity: O(log n).
    func label(_ key: String) -> String? {
        var (low, high) = (0, labels.count)
        while low < high {
            let middle = (low + high) / 2
            if labels[middle].key < key { low = middle + 1 } else { high = middle }
        }
        return low < labels.count && labels[low].key == key ? labels[low].value : nil
    }

    /// Sorts labels and annotations, so that equal objects have equal bytes.
    mutating func normalize() {
        annotations.removeAll { $0.key == Self.tokenAnnotation }
        labels = Self.sortedWithoutDuplicates(labels)
        annotations = Self.sortedWithoutDuplicates(annotations)
    }

    /// Checks their number, and the characters that Kubernetes allows. Others cannot be selected, or are directives of a strategic merge
    /// patch, such as `$patch`.
    func validateLabelsAndAnnotations() throws(HTTPError) {
        guard max(labels.count, annotations.count) <= Self.maxPairs else {
            throw .invalid("an object can have \(Self.maxPairs) labels and \(Self.maxPairs) annotations")
        }
        for pair in labels + annotations {
            guard pair.key.isAlphanumeric(or: "-_./"), pair.key.utf8.count(where: { $0 == UInt8(ascii: "/") }) <= 1,
                !pair.key.isEmpty, !pair.key.hasPrefix("/"), !pair.key.hasSuffix("/")
            else {
                throw .invalid(
                    "the key \"\(pair.key)\" must consist of letters, digits, '-', '_', '.' and at most one '/'")
            }
        }
        if let label = labels.first(where: { !$0.value.isAlphanumeric(or: "-_.") }) {
            throw .invalid("the value of the label \"\(label.key)\" must consist of letters, digits, '-', '_' and '.'")
        }
    }

    /// The last value of a key counts, as in protobuf.
    private static func sortedWithoutDuplicates(_ pairs: [Pair]) -> [Pair] {
        guard pairs.count > 1 else { return pairs }
        var unique: [Pair] = []
        for pair in pairs.sorted(by: { $0.key < $1.key }) {
            if unique.last?.key == pair.key { unique.removeLast() }
            unique.append(pair)
        }
        return unique
    }
}

/// The object as a record. The record itself has the name, the version, the token, and a holder with a claim.
extension LeaseObject {
    /// Nil if the record's name is not that of an object. Content that another kind of client has written counts as an
    /// empty object.
    init?(_ record: StoredRecord, cluster: ClusterID) {
        guard let objectName = ObjectName(leaseName: record.name) else { return nil }
        self = (try? JSON(parsing: record.content[...])).flatMap { try? LeaseObject(json: $0) } ?? LeaseObject()
        (name, namespace, token) = (objectName.name, objectName.namespace, record.token)
        uid = uuid(high: cluster.high, low: record.createdIndex)
        resourceVersion = String(record.version)
        if !record.holder.isEmpty || holderIdentity == nil && token.rawValue > 0 { holderIdentity = record.holder }
    }

    /// The content of the record.
    /// - Parameter hasClaim: Whether the record names the holder, so that the content does not.
    func content(hasClaim: Bool) -> [UInt8] {
        var stored = self
        (stored.name, stored.namespace, stored.uid, stored.resourceVersion) = ("", "", "", "")
        stored.token = FencingToken(0)
        if hasClaim { stored.holderIdentity = nil }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(256)
        JSON.object([("metadata", stored.metadata), ("spec", stored.spec)]).write(to: &bytes, isCompact: true)
        return bytes
    }
}

/// Formats 128 bits like a UUID.
func uuid(high: UInt64, low: UInt64) -> String {
    String(maxBytes: 36) { text in
        for (value, digits) in [(high >> 32, 8), (high >> 16, 4), (high, 4), (low >> 48, 4), (low, 12)] {
            if !text.isEmpty { text.append(ascii: "-") }
            text.append(hexadecimal: value, digits: digits)
        }
    }
}
