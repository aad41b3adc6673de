internal import CLeaseholdSystem
internal import LeaseholdBase

/// Dials whose name server or first address is silent.
///
/// A firewall may drop one address family. So a second address is tried beside the first one, as in RFC 8305.
extension ConnectionLoop {
    /// How long a dial waits for its lookup, and then for its first address, before it tries an alternative.
    private static var alternativeDelay: Nanoseconds { .milliseconds(200) }

    mutating func scheduleAlternative(_ slot: Int) {
        let (id, time) = (table.id(at: slot), SystemClocks.monotonic + Self.alternativeDelay)
        if table[slot].dial?.alternativeAt == .never { slowDials.append(id) }
        table[slot].dial?.alternativeAt = time
        nextAlternative = min(nextAlternative, time)
    }

    /// Tries the alternatives that are due.
    mutating func continueSlowDials(now: MonotonicTime, _ events: inout [LoopEvent]) {
        nextAlternative = .never
        for id in exchange(&slowDials, with: []) {
            guard let slot = table.slot(of: id), let dial = table[slot].dial else { continue }
            guard now >= dial.alternativeAt else {
                slowDials.append(id)
                nextAlternative = min(nextAlternative, dial.alternativeAt)
                continue
            }
            table[slot].dial?.alternativeAt = .never
            if table[slot].phase == .resolving {
                lastResolutionError = ResolutionError(
                    endpoint: dial.endpoint, reason: "the name server does not answer")
                _ = connectToKnownAddresses(slot, &events)
            } else if table[slot].phase == .connecting, dial.triedAddressCount < dial.addresses.count {
                let (descriptor, data) = (table[slot].descriptor, Source.earlierSocket | UInt64(slot))
                guard (try? poller.change(descriptor, .writable, data: data, priority: .normal)) != nil else {
                    continue
                }
                table[slot].dial?.earlierSocket = (descriptor, dial.addressIndex)
                table[slot].descriptor = -1
                connectToNextAddress(slot, after: nil, &events)
            }
        }
    }

    /// Handles the result of the first of two sockets. Call it after all events of the second one, which it may close.
    mutating func finishEarlierSocket(_ slot: Int, _ events: inout [LoopEvent]) {
        guard let earlier = table[slot].dial?.earlierSocket else { return }
        guard leasehold_connect_result(earlier.descriptor) == 0, returnToEarlierSocket(slot) else {
            return closeEarlierSocket(slot)
        }
        handleEstablished(slot, &events)
    }

    /// Makes the first of two sockets the only one. Returns false if there is none.
    mutating func returnToEarlierSocket(_ slot: Int) -> Bool {
        let data = table.id(at: slot).rawValue
        guard let dial = table[slot].dial, let earlier = dial.earlierSocket,
            (try? poller.change(earlier.descriptor, .writable, data: data, priority: .normal)) != nil
        else { return false }
        if table[slot].descriptor >= 0 { _ = leasehold_close(table[slot].descriptor) }
        table[slot].descriptor = earlier.descriptor
        table[slot].dial?.earlierSocket = nil
        table[slot].dial?.addressIndex = earlier.addressIndex
        setSource(slot, dial.addresses[earlier.addressIndex])
        return true
    }

    mutating func closeEarlierSocket(_ slot: Int) {
        guard let earlier = table[slot].dial?.earlierSocket else { return }
        _ = leasehold_close(earlier.descriptor)
        table[slot].dial?.earlierSocket = nil
    }
}
