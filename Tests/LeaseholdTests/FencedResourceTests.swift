import Leasehold
import Testing

struct FencedResourceTests {
    private struct Refused: Error {}

    private func token(_ number: UInt64) -> Lease.Token { Lease.Token(rawValue: number) }

    @Test func lowerTokenIsRejectedAfterAHigherOne() throws {
        let resource = FencedResource(["empty"])
        try resource.withState(fencedBy: token(5)) { $0.append("five") }
        try resource.withState(fencedBy: token(9)) { $0.append("nine") }
        #expect(throws: StaleTokenError(token: token(5), highestToken: token(9))) {
            try resource.withState(fencedBy: token(5)) { $0.append("five again") }
        }
        try resource.withState(fencedBy: token(9)) { $0.append("nine again") }
        #expect(resource.state == ["empty", "five", "nine", "nine again"])
    }

    @Test func failedChangeIsRolledBackAndItsTokenRemembered() throws {
        let resource = FencedResource(1, highestToken: token(3))
        #expect(throws: StaleTokenError.self) { try resource.withState(fencedBy: token(2)) { $0 = 2 } }
        #expect(throws: Refused.self) {
            try resource.withState(fencedBy: token(7)) { state in
                state = 7
                throw Refused()
            }
        }
        #expect(resource.state == 1)
        #expect(resource.highestToken == token(7))
    }
}
