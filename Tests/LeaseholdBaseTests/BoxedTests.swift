import Testing

@testable import LeaseholdBase

struct BoxedTests {
    @Test func copiesAreIndependent() {
        var first = Boxed([1, 2])
        var second = first
        second.value.append(3)
        first.value[0] = 7
        #expect(first.value == [7, 2])
        #expect(second.value == [1, 2, 3])
    }

    @Test func changesKeepTheMemory() {
        var box = Boxed([1, 2])
        let before = address(of: box)
        box.value.append(3)
        #expect(address(of: box) == before)
        let copy = box
        box.value.append(4)
        #expect(address(of: box) != before)
        #expect(copy.value == [1, 2, 3])
    }

    private func address(of box: Boxed<[Int]>) -> UnsafePointer<[Int]>? {
        box.storage.withUnsafeBufferPointer(\.baseAddress)
    }
}
