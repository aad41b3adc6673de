import LeaseholdBase

/// A few effects whose completions are awaited together.
struct PendingIO: Hashable, Sendable {
    private var numbers: [DiskEffectNumber] = []

    var isEmpty: Bool { numbers.isEmpty }

    func contains(_ number: DiskEffectNumber) -> Bool { numbers.contains(number) }

    mutating func insert(_ number: DiskEffectNumber) { numbers.append(number) }

    /// Removes an effect. Returns whether it was in the set.
    mutating func remove(_ number: DiskEffectNumber) -> Bool {
        guard let position = numbers.firstIndex(of: number) else { return false }
        numbers.remove(at: position)
        return true
    }

    mutating func removeAll() { numbers.removeAll(keepingCapacity: true) }
}
