internal import LeaseholdBase

/// The leases that the current task holds in `withLease` and `lead`. A task that waits for one of them waits for itself.
///
/// Other tasks that a body starts inherit the value, but may rightly wait until the body has returned. So it counts only
/// for the task that runs the body.
struct HeldLeases: Sendable {
    private struct Entry: Sendable {
        let tenure: SharedTenure
        let client: ObjectIdentifier
    }

    /// The leases of the innermost body that the current task, or a task that started it, has run.
    @TaskLocal static var current: HeldLeases?

    private var entries: [Entry] = []
    /// Identifies the task that runs the body.
    private var task: Int?

    private static var currentTask: Int? { unsafe withUnsafeCurrentTask { task in unsafe task?.hashValue } }

    /// The leases of the calling task.
    private static var ofCurrentTask: [Entry] {
        guard let current, current.task == currentTask else { return [] }
        return current.entries
    }

    /// Whether the calling task holds this lease in a surrounding call of the same client.
    static func includes(_ name: String, of client: ClientThread) -> Bool {
        ofCurrentTask.contains { entry in
            guard entry.tenure.name == name, entry.client == ObjectIdentifier(client) else { return false }
            if case .held = entry.tenure.status { return true }
            return false
        }
    }

    /// Whether the calling task runs a body of this client, or was started by a body that still runs.
    static func isInBody(of client: ClientThread) -> Bool {
        current?.entries.contains { $0.client == ObjectIdentifier(client) && $0.tenure.isWorking } ?? false
    }

    /// Returns the leases of the calling task and further ones, for the task that runs their body. The caller waits for
    /// it.
    static func adding(_ tenures: [SharedTenure], of client: ClientThread) -> HeldLeases {
        HeldLeases(entries: ofCurrentTask + tenures.map { Entry(tenure: $0, client: ObjectIdentifier(client)) })
    }

    /// The leases of the calling task, for the task of a body that the caller waits for.
    static var ofCaller: HeldLeases { HeldLeases(entries: ofCurrentTask) }

    /// The same leases, as those of the current task.
    func ofThisTask() -> HeldLeases {
        var held = self
        held.task = Self.currentTask
        return held
    }
}
