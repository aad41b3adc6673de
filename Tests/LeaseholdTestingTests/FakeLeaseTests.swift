import Leasehold
import LeaseholdTesting
import Testing

struct FakeLeaseTests {
    func consume(_ partition: Partition, handle: (_ offset: Int) -> Void) async throws {
        var offset = partition.record?.contentString.flatMap { Int($0) } ?? 0
        while !partition.isStopping {
            handle(offset)
            offset += 1
            try await partition.save("\(offset)".utf8)
        }
    }

    @Test func consumerSavesItsLastMessage() async throws {
        let fake = FakeLease(record: "41".utf8)
        try await consume(fake.lease) { _ in fake.stop() }
        #expect(fake.record?.contentString == "42")
    }

    @Test func lostLeaseRefusesChecksAndSaves() async {
        let fake = FakeLease()
        #expect(fake.lease.validFor > .zero)
        let loss = await #expect(throws: LeaseLostError.self) { try await consume(fake.lease) { _ in fake.lose() } }
        #expect(loss?.reason == .expired)
        #expect(throws: LeaseLostError.self) { try fake.lease.check() }
        #expect(fake.record == nil && fake.lease.isStopping && fake.lease.validFor == .zero)
    }

    @Test func cancellationOfTheCallerAsksTheWorkToStop() async throws {
        let call = Task {
            try await FakeLease().run { lease in
                try? await lease.waitUntilStopping()
                return lease.isStopping && lease.isHeld
            }
        }
        call.cancel()
        #expect(try await call.value)
    }

    @Test(arguments: [false, true]) func signalsCancelWorkAsThoseOfARealLease(hasGrace: Bool) async {
        let fake = FakeLease()
        await #expect(throws: LeaseLostError.self) {
            try await fake.run(grace: hasGrace ? .seconds(1) : .zero) { lease in
                #expect(!lease.isStopping)
                fake.stop()
                #expect(Task.isCancelled != hasGrace)
                fake.lose()
                #expect(Task.isCancelled)
            }
        }
    }
}
