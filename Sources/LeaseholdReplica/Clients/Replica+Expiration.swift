internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
package import LeaseholdWire

/// Warns of certificates and credentials of clients that will soon end.
extension Replica {
    /// Reports what a client suffers, for the status.
    package mutating func record(_ trouble: ClientTrouble) {
        health.clients.record(trouble, machine.rights, now: turn.endedAt)
    }

    /// Reports that a credential was refused because it has expired. After a week, it may be in other hands.
    mutating func recordRefusal(of credential: Credential, _ reason: String) {
        guard let owner = Identity(credential.identity),
            sessions.credentialClock.now - credential.expiresAt < .seconds(7 * 86_400)
        else { return }
        record(.refused(owner, reason))
    }

    /// Checks some connections, so that each one has its turn within half of ``ClientTroubles/lifetime``. Called once a
    /// second.
    mutating func checkProofs(now: MonotonicTime) {
        let count = sessions.allSlotCount
        let first = health.clients.nextSlot < count ? health.clients.nextSlot : 0
        health.clients.nextSlot = min(count, first + max(1_000, count / 14))
        for slot in first..<health.clients.nextSlot {
            guard let session = sessions.client(atAnySlot: slot),
                validityOfProof(session)?.isNearEnd(at: sessions.credentialClock.now) == true
            else { continue }
            // A channel ends with its credential's last request, so that credential is still in use.
            let age = session.connection.isChannel ? .zero : now - session.openedAt
            warnIfProofEnds(session, presentedAt: sessions.credentialClock.now - age)
            // Only a new connection shows whether the client has renewed its proof.
            let predatesWarning = !session.isWarned && !session.connection.isChannel
            if predatesWarning || age >= ClientTrouble.connectionLifetime { closeConnection(session.connection) }
        }
    }

    /// The validity of a client's credential, or else of its certificate. Nil for a node.
    private func validityOfProof(_ session: Session) -> CertificateValidity? {
        guard !session.identity.kind.isNode else { return nil }
        let credential = session.credential.rawValue > 0 ? machine.credentials[session.credential] : nil
        return credential.map { CertificateValidity(from: $0.createdAt, until: $0.expiresAt) } ?? session.validity
    }

    /// Reports a proof that was near its end when it was presented. The client gets one warning on each connection.
    mutating func warnIfProofEnds(_ session: Session, presentedAt time: WallTime) {
        let proof = session.credential.rawValue > 0 ? "credential" : "certificate"
        guard let warning = validityOfProof(session)?.warning(about: proof, of: session.identity, at: time) else {
            return
        }
        let trouble = ClientTrouble.expires(session.identity, warning)
        record(trouble)
        if !session.isWarned {
            sessions.update(session.connection) { $0.isWarned = true }
            output.send(to: session.connection) { ServerPush.encodeFrame(warning: trouble.warning, into: &$0) }
        }
    }
}
