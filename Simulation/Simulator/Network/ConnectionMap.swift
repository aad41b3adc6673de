import LeaseholdBase

/// A value for some connections of one process, found in O(1). A connection replaces the earlier one in its slot.
struct ConnectionMap<Value> {
    private var slots: [(connection: ConnectionID, value: Value)?] = []

    subscript(connection: ConnectionID) -> Value? {
        get { contains(connection) ? slots[connection.slot]?.value : nil }
        set {
            guard newValue != nil || contains(connection) else { return }
            while slots.count <= connection.slot { slots.append(nil) }
            slots[connection.slot] = newValue.map { (connection, $0) }
        }
    }

    func contains(_ connection: ConnectionID) -> Bool {
        connection.slot < slots.count && slots[connection.slot]?.connection == connection
    }
}
