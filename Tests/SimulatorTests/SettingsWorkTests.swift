import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import Raft
import TestSupport
import XCTest

@testable import Simulator

/// Changes of settings during a run.
final class SettingsWorkTests: XCTestCase {
    func testRandomSettingsAreKnown() {
        var (drawn, retentions) = (0, 0)
        for seed in 1...200 {
            let plan = Plan(profile: .swarm, seed: UInt64(seed))
            assertAll(plan.changes) { $0.isKnown && $0.client < plan.clients && $0.at < plan.faultDuration }
            drawn += plan.changes.isEmpty ? 0 : 1
            retentions += plan.changes.filter { $0.settings.contains { $0.key == SettingKey.retention.rawValue } }.count
            XCTAssertLessThanOrEqual(plan.process.heartbeat * 5, plan.process.electionTimeout)
            let timeouts = plan.network.distance == nil ? 150...500 : 500...1_500
            assertContains(timeouts, plan.process.electionTimeout)
        }
        XCTAssertGreaterThan(drawn, 60)
        XCTAssertGreaterThan(retentions, 60)
    }

    func testTrap24_requestsPastRetentionAreRefusedAndNeverRepeated() throws {
        try skipUnlessOptimized()
        var plan = Plan(seed: 3)
        plan.faultDuration = 15_000
        plan.changes = [
            SettingsChange(
                at: 500, client: 0,
                settings: [
                    .init(key: SettingKey.retention.rawValue, value: 1_000_000_000),
                    .init(key: SettingKey.expirationsPerEntry.rawValue, value: 1),
                    .init(key: SettingKey.endedClaims.rawValue, value: 2),
                ])
        ]
        plan.faults = (0..<3).map { number in
            Fault(
                number: number + 1, kind: .clientPause, at: 3_000 + number * 4_000, lasts: 2_500,
                target: .processIndices([plan.nodes + number % plan.clients]), strength: 0)
        }
        let report = Run(plan).run()
        XCTAssertEqual(report.violations, [])
        XCTAssertEqual(report.livenessFailures, [])
        let marks = report.coverage.markNames
        for mark in ["machine.requestBelowRetentionFloor", "machine.instanceForgotten", "machine.endedClaimForgotten"] {
            assertContains(marks, mark)
        }
    }

    func testStateLimitIsReachedAndRestored() throws {
        try skipUnlessOptimized()
        // A limit below the present state is refused, so it falls in steps as far as the state allows.
        let changes: [SettingsChange] = (0..<24).map { step in
            let limit = SettingsChange.Setting(key: SettingKey.stateBytes.rawValue, value: UInt64(6_912 - 256 * step))
            return SettingsChange(at: 1_000 + 200 * step, client: 1, settings: [limit])
        }
        for seed: UInt64 in 1...4 {
            var plan = Plan(seed: seed)
            (plan.faultDuration, plan.changes) = (8_000, changes)
            let report = Run(plan).run()
            XCTAssertEqual(report.violations, [])
            XCTAssertEqual(report.livenessFailures, [])
            if report.coverage.markNames.contains("machine.stateFull") { return }
        }
        XCTFail("no run has reached the limit")
    }

    /// A cluster is not stalled if all requests of ten seconds are refused because of their TTLs.
    func testProgressIgnoresForbiddenTTLs() throws {
        try skipUnlessOptimized()
        var plan = Plan(profile: .quiet, seed: 1)
        plan.faultDuration = 30_000
        plan.faults = []
        plan.clients = 1
        // There are few operations in ten seconds, so often all of them are acquires.
        plan.work = WorkPlan()
        (plan.work.ttlAtMost, plan.work.restAtLeast, plan.work.restAtMost) = (1_000, 1_000, 4_000)
        let shortest = SettingsChange.Setting(key: SettingKey.ttlMinimum.rawValue, value: 2_000_000_000)
        plan.changes = [SettingsChange(at: 500, client: 0, settings: [shortest])]
        let report = Run(plan).run()
        XCTAssertEqual(report.violations, [])
        XCTAssertEqual(report.livenessFailures, [])
    }

    func testModelAndStateMachineRejectTheSameSettings() throws {
        var (machine, model, output) = (StateMachine(), ReferenceModel(), ApplyOutput())
        var sequence: UInt64 = 0
        func apply(_ changes: [SettingChange]) throws -> [Outcome?] {
            sequence += 1
            let header = RequestHeader(
                request: RequestID(instance: ClientInstance(1), sequence: RequestSequence(sequence)),
                lowestUnanswered: RequestSequence(sequence), newestSeen: .zero)
            var bytes: [UInt8] = []
            Command(header, .settings(changes)).encode(into: &bytes)
            let stamp = EntryStamp(index: LogIndex(sequence), logTime: .zero, wallTime: WallTime(0))
            try machine.apply(bytes.span.bytes, at: stamp, into: &output)
            let entry = EntryHeader(
                index: LogIndex(sequence), term: Term(1), logTime: .zero, wallTime: WallTime(0), kind: .command,
                payloadCount: bytes.count)
            return [output.outcome, model.apply(entry, bytes).outcome]
        }
        let invalid: [Outcome?] = [.refused(.settingInvalid), .refused(.settingInvalid)]
        XCTAssertEqual(try apply([SettingChange(.claimsPerLease, 0)]), invalid)
        XCTAssertEqual(
            try apply([SettingChange(.ttlMinimum, 2_000_000_000), SettingChange(.ttlMaximum, 1_000_000_000)]), invalid)
        XCTAssertEqual(try apply([SettingChange(.claimsPerLease, 1)]), [.settingsChanged, .settingsChanged])
        XCTAssertEqual(machine.settings, model.settings)
    }
}
