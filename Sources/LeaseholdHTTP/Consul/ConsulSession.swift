internal import LeaseModel
internal import LeaseholdBase

/// A session of Consul. It is the claim on the lease `consul-session/ID`, whose value has these fields.
package struct ConsulSession: Sendable {
    /// What a request does with sessions.
    package enum Action: Sendable {
        case create(ConsulSession)
        case renew(id: String)
        case destroy(id: String)
        case info(id: String)
        case list
    }

    /// The node that clients believe they talk to.
    static let nodeName = "leasehold"

    private(set) var name = ""
    private(set) var node = nodeName
    private(set) var lockDelay = Nanoseconds.seconds(15)
    private(set) var deletesKeys = false
    /// The TTL as the client has written it. Empty for none.
    private var ttlText = ""
    /// The label of the claim.
    private(set) var label = ""

    /// How many times its TTL a session lasts without a renewal.
    ///
    /// Consul's documentation calls the TTL a lower bound, and its servers wait twice as long. Patroni and libkv ask for
    /// half of the time that they need.
    static var lifetimeFactor: Int64 { 2 }

    /// The TTL of the claim. Nil for a session without a TTL, which only version 0.1.0 has created.
    var lifetime: Nanoseconds? { parseGoDuration(ttlText).flatMap { $0 > .zero ? $0 * Self.lifetimeFactor : nil } }

    /// Reads the body of a request, or the value of a claim. Keys may have any case.
    init(_ body: [UInt8], caller: String) throws(HTTPError) {
        var members: [JSON.Member] = []
        if !body.isEmpty {
            guard case .object(let found)? = try? JSON(parsing: body[...]) else {
                throw .usage("Request decode failed: the body must be a JSON object")
            }
            members = found
        }
        for (key, value) in members {
            switch (key.asciiLowercased, value) {
            case (_, .null): break
            case ("name", .string(let text)): name = text
            case ("node", .string(let text)): if !text.isEmpty { node = text }
            case ("ttl", .string(let text)) where text.isEmpty || parseGoDuration(text) != nil: ttlText = text
            case ("behavior", .string(let text)) where ["", "release", "delete"].contains(text):
                deletesKeys = text == "delete"
            case ("lockdelay", .string(let text)):
                guard let delay = parseGoDuration(text) else {
                    throw .usage("Request decode failed: invalid LockDelay")
                }
                lockDelay = delay
            // Consul takes small numbers for seconds, and others for nanoseconds.
            case ("lockdelay", .integer(let number)) where number >= 0:
                lockDelay = number < 1_000 ? .seconds(Int64(number)) : Nanoseconds(Int64(clamping: number))
            case ("checks", .array(let checks)), ("nodechecks", .array(let checks)):
                try Self.refuse(checks.filter { $0.stringValue != "serfHealth" })
            case ("servicechecks", .array(let checks)): try Self.refuse(checks)
            case ("name", _), ("node", _), ("ttl", _), ("behavior", _), ("lockdelay", _), ("checks", _),
                ("nodechecks", _), ("servicechecks", _):
                throw .usage("Request decode failed: invalid \(key)")
            default: break
            }
        }
        // The limit of Consul.
        lockDelay = min(lockDelay, .seconds(60))
        let bytes = Array(name.utf8)
        label = unsafe bytes.span.bytes.leaseNameError == nil ? name : caller
    }

    /// Refuses health checks. Nothing would run them, so the locks of a dead client would stay.
    private static func refuse(_ checks: [JSON]) throws(HTTPError) {
        guard let check = checks.first else { return }
        throw .usage(
            "this server runs no health checks, so a session cannot depend on \(check.text): set a TTL instead")
    }

    /// The session of a lease under `consul-session/`, with its claim. Nil if it has none.
    static func find(in lease: LeaseView) -> (session: ConsulSession, claim: ClaimID)? {
        guard let holder = lease.holders.first, let session = try? ConsulSession(holder.value, caller: holder.label)
        else {
            return nil
        }
        return (session, holder.claimID)
    }

    /// The name of the lease of a session.
    static func leaseName(of id: String) -> String { ReservedNamespace.sessionPrefix + id }

    /// The ID of the session with a lease name.
    static func id(of leaseName: String) -> String {
        leaseName.removingPrefix(ReservedNamespace.sessionPrefix) ?? ""
    }

    /// The value of the claim.
    var value: [UInt8] { Array(JSON.object(members).text.utf8) }

    /// The session as Consul reports it.
    func json(leaseName: String, claim: ClaimID) -> JSON {
        .object(
            [("ID", .string(Self.id(of: leaseName)))] + members + [
                ("Checks", .array([])), ("NodeChecks", .array([])), ("ServiceChecks", .null),
                ("CreateIndex", .number(claim.rawValue)), ("ModifyIndex", .number(claim.rawValue)),
            ])
    }

    private var members: [JSON.Member] {
        [
            ("Name", .string(name)), ("Node", .string(node)),
            // Smaller numbers would be read as seconds.
            ("LockDelay", .number(lockDelay.rawValue < 1_000 ? 0 : lockDelay.rawValue)),
            ("Behavior", .string(deletesKeys ? "delete" : "release")), ("TTL", .string(ttlText)),
        ]
    }
}
