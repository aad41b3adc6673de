internal import CLeaseholdSystem

/// A snapshot of the machine's processes, with their parents and groups.
package struct ProcessTable: Hashable, Sendable {
    package struct Entry: Hashable, Sendable {
        package let id: Int32
        package let parent: Int32
        /// The process group: the process ID of its leader.
        package let group: Int32
        /// The session: the process ID of its leader. A daemon starts a session of its own.
        package let session: Int32
        /// Whether the process has ended, and only waits to be reaped.
        package let isZombie: Bool

        package init(id: Int32, parent: Int32, group: Int32, session: Int32, isZombie: Bool) {
            self.id = id
            self.parent = parent
            self.group = group
            self.session = session
            self.isZombie = isZombie
        }

        /// Reads the name of the program, of at most 15 bytes. Nil if the system does not show it.
        package func readName() -> String? {
            var line: [UInt8] = []
            _ = try? File("/proc/\(id)/comm", .read).read(at: 0, count: 16, appendingTo: &line)
            return line.isEmpty ? nil : String(decoding: line.dropLast(), as: UTF8.self)
        }

        /// Whether the process runs as another user than this one, which must be root. For other users, the kernel's
        /// answer cannot be trusted: it names root as the owner of a process that protects its memory, like ssh-agent.
        fileprivate var belongsToOtherUser: Bool {
            CurrentProcess.isRoot && (try? FileSystem.isOwn("/proc/\(id)")) == false
        }
    }

    /// The processes, in arbitrary order.
    package let entries: [Entry]
    /// The maximum number of processes that are read: the default number of process IDs.
    private static var maxEntries: Int { 1 << 16 }

    package init(_ entries: [Entry]) { self.entries = entries }

    /// Reads the visible processes. Empty if the system does not list them.
    package static func current() -> ProcessTable { read(isOwnTree: false) }

    /// Reads only this process and its descendants, where the kernel lists children. The time does not grow with the
    /// other processes of the machine, which matters when hundreds of guardians stop together.
    ///
    /// A walk misses the children of a process or thread that ends meanwhile: they move to a parent that it has passed.
    /// So two walks in a row must agree. If the tree keeps changing, all processes are read.
    package static func ownTree() -> ProcessTable {
        var previous = read(isOwnTree: true)
        for _ in 0..<3 {
            let tree = read(isOwnTree: true)
            if tree == previous, tree.isComplete { return tree }
            previous = tree
        }
        return current()
    }

    /// The children of this process.
    package static func ownChildren() -> Set<Int32> {
        Set(ownTree().entries.filter { $0.parent == CurrentProcess.id }.map(\.id))
    }

    private static func read(isOwnTree: Bool) -> ProcessTable {
        let list = UnsafeMutablePointer<leasehold_process>.allocate(capacity: maxEntries)
        defer { unsafe list.deallocate() }
        let capacity = Int32(maxEntries)
        let count = unsafe isOwnTree ? leasehold_process_tree(list, capacity) : leasehold_processes(list, capacity)
        let processes = (0..<Int(max(count, 0))).map { unsafe list[$0] }
        return ProcessTable(
            processes.map {
                Entry(id: $0.id, parent: $0.parent, group: $0.group, session: $0.session, isZombie: $0.is_zombie)
            })
    }

    /// False if there are too many processes, or if the listing has failed, for example for lack of file descriptors.
    package var isComplete: Bool {
        let own = CurrentProcess.id
        return entries.count < Self.maxEntries && entries.contains { $0.id == own }
    }

    /// Returns all descendants of a process, except the excluded ones and their descendants.
    /// - Complexity: O(entries).
    package func descendants(of root: Int32, excluding excluded: Set<Int32> = []) -> [Entry] {
        var children: [Int32: [Entry]] = [:]
        for entry in entries where entry.id != root { children[entry.parent, default: []].append(entry) }
        var found: [Entry] = []
        var next = [root]
        while let parent = next.popLast() {
            for child in children.removeValue(forKey: parent) ?? [] where !excluded.contains(child.id) {
                found.append(child)
                next.append(child.id)
            }
        }
        return found
    }

    /// Returns the descendants of a process that are still in its session.
    ///
    /// Zombies are left out, because a daemon may never reap its child. But the zombies among the root's own children
    /// count until it has reaped them: such a child may have started another process while the table was being read.
    ///
    /// `su`, `runuser` and `sudo` start their command in a new session. So the processes of another user count too once
    /// the leader of their session has exited. Most daemons lead their own session.
    package func descendantsInSession(of root: Int32) -> [Entry] {
        let session = entries.first { $0.id == root }?.session
        let processes = descendants(of: root).filter { !$0.isZombie || $0.parent == root }
        let ids = Set(processes.map(\.id))
        return processes.filter { $0.session == session || (!ids.contains($0.session) && $0.belongsToOtherUser) }
    }

    /// Returns the groups whose leader is among the processes, and the given group. No other processes are in them.
    package static func groupsLed(by processes: [Entry], including group: Int32? = nil) -> [Int32] {
        let ids = Set(processes.map(\.id))
        return Set(processes.map(\.group)).filter { ids.contains($0) || $0 == group }.sorted()
    }
}
