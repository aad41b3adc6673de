import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import Testing

@testable import Leasehold

/// Answers that do not fit their request.
struct UnexpectedAnswerTests {
    /// The node releases the lease, but the call expects the answer to an update. A refusal would deny the release.
    @Test func answerOfTheWrongTypeIsAnUnknownOutcome() async throws {
        let client = try SharedNode.client()
        let lease = try await client.acquire("unexpected/release", ttl: .seconds(15))
        let claim = ClaimReference(id: lease.tenure.details.claim, name: lease.name)
        let request = CoreRequest<Void>(.update) { core, timeout, now throws(SubmissionError) in
            try core.release(claim, timeout: timeout, now: now)
        } answer: {
            if case .outcome(.updated) = $0 { () } else { nil }
        }
        let error = await #expect(throws: LeaseholdError.self) { try await client.thread.call(request, timeout: nil) }
        #expect(error == .unknown(.unexpectedAnswer))
        #expect(error?.code == "internal" && error?.errorClass == .unknown)
        #expect(try await client.get(lease.name).isHeld == false)
        await client.close()
    }

    @Test func refusalKeepsItsDelay() {
        let error = LeaseholdError(NotDone.refused(Refusal(.notReady, retryAfter: .seconds(1))))
        #expect(error.code == "not_ready" && error.isTransient && error.retryAfter == .seconds(1))
    }

    @Test(arguments: ErrorClass.allCases) func errorOfANewerNodeKeepsItsClass(errorClass: ErrorClass) {
        let error = LeaseholdError(LeaseError.unrecognized(number: 200, errorClass))
        #expect(error.code == "unrecognized" && error.errorClass.rawValue == errorClass.name)
        #expect(error.errorClass.core == errorClass)
    }

    @Test func onlyARefusalPromisesThatNothingWasChanged() {
        #expect(LeaseholdError(unexpected: .outcome(.refused(.claimUnknown))) == .refused(.claimUnknown))
        #expect(LeaseholdError(unexpected: .claimChanged(nil)) == .unknown(.unexpectedAnswer))
    }
}
