package import LeaseholdBase
package import LeaseholdClientCore

/// Why a line of a source is refused.
package struct CrontabError: Error, Hashable, Sendable {
    /// Counts from 1. Nil if the error concerns the whole file.
    package var line: Int?
    package let message: String

    package init(_ message: String, line: Int? = nil) {
        self.message = message
        self.line = line
    }
}

/// What a translation needs to know about the machine that will run its result.
package protocol CrontabHost {
    /// The absolute path of `leasehold`.
    var program: String { get }
    var now: WallTime { get }

    /// The zone in which cron fires.
    func localZone() throws(CrontabError) -> ZoneRules
    func zone(named name: String) throws(CrontabError) -> ZoneRules
    /// Whether a user is root. Nil stands for the user who translates. Throws if the user does not exist.
    func isRoot(_ user: String?) throws(CrontabError) -> Bool
    /// Whether a word is the name of a user, and of no program in the usual directories or in those of a `PATH`.
    func namesOnlyUser(_ word: String, path: String) -> Bool
    /// Checks the words after `once` as `leasehold run` will. Returns the flags in one spelling and order.
    func readRun(_ words: [String]) throws(CrontabError) -> (name: String, flags: [String])
    func checkEndpoints(_ list: String) throws(CrontabError)
}
