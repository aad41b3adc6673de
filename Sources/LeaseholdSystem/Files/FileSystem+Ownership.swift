internal import CLeaseholdSystem
internal import LeaseholdBase

extension FileSystem {
    /// The most symbolic links in one path, as in Linux.
    private static var maxLinks: Int { 40 }

    /// Returns the path through which another user could choose what a directory contains. Nil if there is none.
    ///
    /// The directory and its entries must belong to this user, and no other user may write to it. Its parents and the
    /// links on the way may also belong to root. Others may write to a parent only if it is sticky, like `/tmp`, or if
    /// they are in this user's group. Of a directory that does not exist, the existing parents are checked.
    /// - Parameter directory: An absolute path.
    package static func pathControlledByOthers(to directory: String) throws(SystemError) -> String? {
        var (resolved, linkCount) = ([String](), 0)
        var remaining = Array(directory.split(at: "/").reversed())
        while let name = remaining.popLast() {
            if name == ".." { _ = resolved.popLast() }
            if name == "." || name == ".." { continue }
            let path = "/" + (resolved + [name]).joined(separator: "/")
            guard let entry = try ownership(of: path) else { return nil }
            guard entry.is_own || entry.is_of_root else { return path }
            if entry.is_link {
                linkCount += 1
                guard linkCount <= maxLinks else { return path }
                let target = try linkTarget(of: path)
                if target.hasPrefix("/") { resolved = [] }
                remaining += target.split(at: "/").reversed()
            } else {
                let isShared = entry.all_can_write || entry.group_can_write && !entry.is_of_own_group
                guard !isShared || entry.is_sticky else { return path }
                resolved.append(name)
            }
        }
        let path = "/" + resolved.joined(separator: "/")
        guard let entry = try ownership(of: path), entry.is_own, !entry.all_can_write, !entry.group_can_write else {
            return path
        }
        // Another user may have left something while the directory was writable.
        for name in try list(path) where try ownership(of: "\(path)/\(name)")?.is_own == false {
            return "\(path)/\(name)"
        }
        return nil
    }

    /// Whether a directory belongs to the user of this process.
    package static func isOwn(_ directory: String) throws(SystemError) -> Bool {
        try ownership(of: directory + "/.")?.is_own ?? false
    }

    /// Nil if the entry does not exist. Does not follow a link.
    private static func ownership(of path: String) throws(SystemError) -> leasehold_ownership? {
        var entry = leasehold_ownership()
        return try syscall(.stat, at: path) { unsafe leasehold_ownership_of(path, &entry) } == 1 ? entry : nil
    }
}
