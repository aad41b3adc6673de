internal import LeaseholdBase

/// The programs that run a command as another user.
enum UserSwitch {
    /// The name of such a program, if a command line begins with one.
    static func program(of commandLine: [[UInt8]]) -> String? {
        let fileName = commandLine.first?.split(separator: UInt8(ascii: "/")).last ?? []
        let program = String(decoding: fileName, as: UTF8.self)
        return ["sudo", "su", "runuser", "doas", "pkexec"].contains(program) ? program : nil
    }
}
