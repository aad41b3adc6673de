/// The bug that this process runs with. This file becomes part of `LeaseholdBase` in the copy with the planted bugs.
public enum PlantedBugs {
    /// The active bug, if any. It is set before a simulation starts.
    nonisolated(unsafe) public static var active: PlantedBug?

    /// Selects the bug of this process.
    public static func activate(_ bug: PlantedBug?) { unsafe active = bug }
}

/// Returns whether a bug is active.
@inlinable public func planted(_ bug: PlantedBug) -> Bool { unsafe PlantedBugs.active == bug }
