import LeaseModel
import LeaseholdBase

/// Checks that no command has an effect that the rules and blocks at its entry forbid (property 31).
extension ClaimLedger {
    /// Checks that an identity has the right to do something with a lease.
    func checkRight(
        of identity: String?, _ right: Right, _ name: String, _ entry: StampedEntry,
        _ action: @autoclosure () -> String,
        _ findings: inout Findings
    ) {
        if identity != nil, rights.version > 0 { findings.countEvaluation(of: .noEffectWithoutRight) }
        guard let identity, !rights.allows(identity, right, name) else { return }
        findings.add(
            .noEffectWithoutRight, by: entry.label, "\(action()) for '\(identity)'",
            "the rules of version \(rights.version) do not allow it to \(right.name) '\(name)'")
    }

    /// Checks an acquire that has created a claim.
    func checkRight(
        toAcquire acquire: Acquire, as identity: String, _ entry: StampedEntry, _ findings: inout Findings
    ) {
        let name = acquire.name
        checkRight(of: identity, .hold, name, entry, "acquires \(name)", &findings)
        guard let service = acquire.budget?.service else { return }
        checkRight(of: identity, .read, service, entry, "acquires \(name) under a budget of \(service)", &findings)
    }

    /// Checks a change of the settings or the rights, and records it.
    func checkAdministration(
        _ command: Command, _ former: Settings, _ current: (settings: Settings, rights: ClusterRights),
        _ entry: StampedEntry, _ findings: inout Findings
    ) {
        let header = command.header
        guard !header.identity.isEmpty || !header.request.instance.isReserved else {
            return
        }
        if current.settings != former {
            checkRight(of: header.identity, .administer, "", entry, "changes the settings", &findings)
        }
        guard case .changeRights = command.operation else { return }
        let changed = RightsModel(current.rights)
        guard changed != rights else { return }
        if !header.identity.hasPrefix("admin/") || rights.blocked.contains(header.identity) {
            findings.add(
                .noEffectWithoutRight, by: entry.label, "changes the rights for '\(header.identity)'",
                "only administrators may do that")
        }
        rights = changed
    }
}
