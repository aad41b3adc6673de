internal import CLeaseholdSystem

/// Random numbers from the kernel, for seeds, incarnations and client instances.
package enum SystemRandom {
    /// Returns 64 random bits.
    package static func next() throws(SystemError) -> UInt64 {
        var value: UInt64 = 0
        _ = try syscall(.getrandom) { unsafe leasehold_random(&value, MemoryLayout<UInt64>.size) }
        return value
    }
}
