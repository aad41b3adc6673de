internal import CLeaseholdSystem
package import LeaseholdBase

package enum CurrentProcess {
    package static var id: Int32 { leasehold_process_id() }
    /// It changes when the parent ends.
    package static var parentID: Int32 { leasehold_parent_id() }
    /// Whether the effective user is root.
    package static var isRoot: Bool { leasehold_is_root() }

    /// Nil if this machine has no user with that name.
    package static func id(ofUser name: String) -> Int? {
        let id = unsafe leasehold_user_id(name)
        return id < 0 ? nil : Int(id)
    }

    package static func executablePath() throws(SystemError) -> String {
        var path = [CChar](repeating: 0, count: 4097)
        let length = try syscall(.open) { unsafe leasehold_executable_path(&path, path.count - 1) }
        path[length] = 0
        return decodeCString(path)
    }

    /// Returns a path for starting the running program again. It works even if an upgrade has replaced the file.
    package static func respawnPath() throws(SystemError) -> String {
        #if os(Linux)
        "/proc/self/exe"
        #else
        try executablePath()
        #endif
    }

    /// Runs the program again in this process, with the same arguments. Returns only if that fails.
    package static func restart() -> Errno {
        let words = CStringArray(arguments)
        var result: Int32 = 0
        // The second path also works after an upgrade has replaced the file, but changes the name of the process.
        for path in [try? executablePath(), try? respawnPath()].compactMap(\.self) {
            result = unsafe leasehold_execute(path, words.pointer)
        }
        return Errno(rawValue: -result)
    }

    /// The arguments as bytes, starting with the name of the program. They need not be valid UTF-8.
    package static var arguments: [[UInt8]] {
        let count = Int(CommandLine.argc)
        // The Swift runtime looks for them beside the environment, which a preloaded library may have moved.
        guard count > 0 else {
            var line: [UInt8] = []
            _ = try? File("/proc/self/cmdline", .read).read(at: 0, count: 6 << 20, appendingTo: &line)
            return line.split(separator: 0, omittingEmptySubsequences: false).dropLast().map(Array.init)
        }
        return (0..<count).compactMap { index in
            guard let word = unsafe CommandLine.unsafeArgv[index] else { return nil }
            var bytes: [UInt8] = []
            var offset = 0
            while unsafe word[offset] != 0 {
                bytes.append(UInt8(bitPattern: unsafe word[offset]))
                offset += 1
            }
            return bytes
        }
    }

    package static var workingDirectory: String {
        var path = [CChar](repeating: 0, count: 4097)
        guard unsafe leasehold_working_directory(&path, path.count) >= 0 else { return "." }
        return decodeCString(path)
    }

    /// The name of the machine, or `localhost` if it has none.
    package static var hostName: String {
        var name = [CChar](repeating: 0, count: 256)
        guard unsafe leasehold_host_name(&name, name.count) >= 0, name[0] != 0 else { return "localhost" }
        return decodeCString(name)
    }

    /// Returns an environment variable, or nil if it is not set.
    package static func environment(_ name: String) -> String? {
        guard let value = unsafe leasehold_environment(name) else { return nil }
        return unsafe String(cString: value)
    }

    /// The names of all environment variables.
    package static var environmentNames: [String] {
        var names: [String] = []
        while let entry = unsafe leasehold_environment_entry(names.count) {
            let text = unsafe String(cString: entry)
            names.append(String(decoding: text.utf8.prefix { $0 != UInt8(ascii: "=") }, as: UTF8.self))
        }
        return names
    }

    /// Sets an environment variable for this process and its children. Only allowed while no other thread reads
    /// the environment.
    package static func setEnvironment(_ name: String, _ value: String) {
        _ = unsafe leasehold_set_environment(name, value)
    }

    /// The commit that a packaged program was built from. Nil in other builds.
    package static var buildCommit: String? {
        var commit = [CChar](repeating: 0, count: 65)
        unsafe leasehold_build_commit(&commit, commit.count - 1)
        return commit[0] == 0 ? nil : decodeCString(commit)
    }

    /// Sends a state to the socket of systemd, within a second. Returns the error if that fails.
    package static func notify(_ state: String, socket: String) -> Errno? {
        let result = unsafe leasehold_notify(socket, state)
        return result < 0 ? Errno(rawValue: -result) : nil
    }

    /// Opens closed standard streams, so that no later descriptor is mistaken for one of them. Child processes find
    /// them closed, as this process did.
    package static func reserveStandardStreams() { leasehold_reserve_standard_streams() }

    /// Exits after running the exit handlers.
    package static func exit(_ code: Int32) -> Never { leasehold_exit(code) }

    /// Ends the process as the result of a signal, after the caller has cleaned up.
    ///
    /// The process dies of INT, TERM or HUP itself. A shell stops its script after Ctrl-C only if its child has died of
    /// INT, and systemd counts a death by these signals as a clean end. For any other signal, and as the first process of a
    /// container, the process exits with 128 plus the number.
    package static func end(bySignal number: Int32) -> Never {
        let requestsToEnd: [Signal] = [.interrupt, .terminate, .hangUp]
        if requestsToEnd.contains(where: { $0.number == number }) { leasehold_die_of(number) }
        exit(128 + number)
    }

    /// Exits immediately, without running exit handlers. Writes the message to standard error if that is possible
    /// without blocking.
    package static func exitImmediately(_ code: Int32, message: String) -> Never {
        StandardStream.error.writeNonblocking(message + "\n")
        leasehold_exit_immediately(code)
    }

    /// Keeps the kernel from writing the memory of this process to a file if it crashes. The memory contains a private
    /// key.
    package static func disableCoreFiles() { leasehold_disable_core_files() }

    /// Gives other processes priority for the processor, and makes this one the first that the kernel kills when memory
    /// runs out. Does what the system allows. Only allowed while this process has a single thread.
    package static func lowerPriority() {
        _ = leasehold_lower_priority()
        try? File("/proc/self/oom_score_adj", .write).write(unsafe Array("1000".utf8).span.bytes, at: 0)
    }

    /// Sets the name of the process in system tools, up to 15 bytes.
    package static func setName(_ name: String) { unsafe leasehold_set_process_name(name) }

    /// Raises the limit for open descriptors as far as allowed. Returns the new limit.
    @discardableResult
    package static func raiseDescriptorLimit() -> Int { max(leasehold_raise_descriptor_limit(), 0) }

    /// Returns the resident memory of a process in bytes. The default is this process. Nil if the system does not
    /// report it.
    package static func residentBytes(of process: Int32? = nil) -> Int? {
        let bytes = leasehold_resident_bytes(process ?? id)
        return bytes < 0 ? nil : Int(bytes)
    }

    /// Makes the kernel send CONT to this process at a time, so that it runs then even if it has been stopped. Replaces
    /// the previous time, and `never` turns the timer off. Does nothing with the portable backend.
    ///
    /// The signal repeats every 10 ms until the next call, because STOP may arrive just after it. The kernel repeats it
    /// only if it is read from a ``SignalQueue``. Only one thread may call this.
    package static func resume(at time: MonotonicTime) throws(SystemError) {
        guard Descendants.canBeSupervised else { return }
        let interval = UInt64(Nanoseconds.milliseconds(10).rawValue)
        _ = try syscall(.timer) { leasehold_resume_at(time.timerValue, interval) }
    }

    /// Sends a signal to a process. Returns false if it does not exist.
    @discardableResult
    package static func send(_ signal: Signal, to process: Int32) -> Bool {
        process > 0 && leasehold_kill(process, signal.number) == 0
    }
}
