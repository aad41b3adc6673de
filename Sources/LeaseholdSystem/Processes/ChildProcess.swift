internal import CLeaseholdSystem
package import LeaseholdBase

// `withoutActuallyEscaping` compiles the length of this file's path into the program. A fixed name keeps releases
// reproducible.
#sourceLocation(file:"ChildProcess",line:7)

package struct ChildProcess: Hashable, Sendable {
    package let id: Int32

    package struct Options: Sendable {
        /// The arguments, starting with the name of the program.
        package var arguments: [String]
        /// Arguments before ``arguments`` that may not be valid UTF-8.
        package var rawArguments: [[UInt8]]?
        /// The environment as `NAME=value` strings, or nil to inherit it.
        package var environment: [String]?
        /// The working directory, or nil to inherit it.
        package var directory: String?
        /// The descriptor for standard input, or nil to inherit it.
        package var input: Int32?
        /// The descriptor for standard output, or nil to inherit it.
        package var output: Int32?
        /// The descriptor for standard error, or nil to inherit it.
        package var error: Int32?
        /// Whether the child gets its own process group. Ctrl-C in the terminal does not reach it.
        package var hasOwnGroup = false
        /// Whether the kernel kills the child when the *thread* that started it ends. Linux only.
        package var diesWithParent = false
        /// Whether the child inherits ignored signals, as from a shell.
        package var inheritsIgnoredSignals = false
        /// Whether the child inherits the signal mask of this thread, so that it misses no signal while it starts.
        package var inheritsBlockedSignals = false
        /// Descriptors that stay open in the child, with the same numbers.
        package var inheritedDescriptors: [Int32] = []
        /// The terminal whose foreground group becomes the child's own group.
        package var foregroundTerminal: Int32?

        /// Creates options that inherit everything.
        package init(arguments: [String]) { self.arguments = arguments }
    }

    /// Starts a program. Throws if it cannot be executed.
    package static func spawn(executable: String, _ options: Options) throws(SystemError) -> ChildProcess {
        try start(executable, options)
    }

    /// Starts the program that the first argument names, which is searched for in `PATH`. Only allowed while this
    /// process has a single thread.
    /// - Parameter beforeExec: Gets the ID of the child, which waits meanwhile. If this process dies before the function
    ///   returns, the program never starts.
    package static func spawn(_ options: Options, beforeExec: (Int32) -> Void) throws(SystemError) -> ChildProcess {
        try withoutActuallyEscaping(beforeExec) { (body) throws(SystemError) in
            try start(nil, options, beforeExec: Callback(body))
        }
    }

    /// Carries a closure through C.
    private final class Callback {
        let body: (Int32) -> Void

        init(_ body: @escaping (Int32) -> Void) { self.body = body }
    }

    private static func start(_ executable: String?, _ options: Options, beforeExec: Callback? = nil)
        throws(SystemError) -> ChildProcess
    {
        let program = CStringArray(executable.map { [$0] } ?? [])
        let arguments = options.rawArguments.map { CStringArray($0) } ?? CStringArray(options.arguments)
        let environment = CStringArray(options.environment ?? [])
        let directory = CStringArray([options.directory ?? ""])
        let id = try syscall(.spawn, at: executable ?? options.arguments.first ?? "") {
            var raw = unsafe leasehold_spawn_options()
            if let path = unsafe program.pointer[0] { unsafe raw.executable = UnsafePointer(path) }
            unsafe raw.arguments = UnsafePointer(arguments.pointer)
            unsafe raw.input = options.input ?? -1
            unsafe raw.output = options.output ?? -1
            unsafe raw.error = options.error ?? -1
            if case .some = options.environment { unsafe raw.environment = UnsafePointer(environment.pointer) }
            if options.directory != nil, let first = unsafe directory.pointer[0] {
                unsafe raw.directory = UnsafePointer(first)
            }
            unsafe raw.own_group = options.hasOwnGroup ? 1 : 0
            unsafe raw.dies_with_parent = options.diesWithParent ? 1 : 0
            unsafe raw.inherits_ignored_signals = options.inheritsIgnoredSignals ? 1 : 0
            unsafe raw.inherits_blocked_signals = options.inheritsBlockedSignals ? 1 : 0
            unsafe raw.terminal = options.foregroundTerminal ?? -1
            if let beforeExec {
                unsafe raw.context = Unmanaged.passUnretained(beforeExec).toOpaque()
                unsafe raw.before_exec = { child, context in
                    guard let context = unsafe context else { return }
                    unsafe Unmanaged<Callback>.fromOpaque(context).takeUnretainedValue().body(child)
                }
            }
            defer { extendLifetime(beforeExec) }
            return unsafe options.inheritedDescriptors.withUnsafeBufferPointer { descriptors in
                unsafe raw.inherited_descriptors = descriptors.baseAddress
                unsafe raw.inherited_count = descriptors.count
                return unsafe leasehold_spawn(&raw)
            }
        }
        return ChildProcess(id: id)
    }

    /// Returns the exit status, or nil if the child is running. After the status was returned, the process ID may be
    /// reused.
    package func poll() throws(SystemError) -> ExitStatus? { try reap(waiting: false) }

    /// Waits for the child to end.
    package func wait() throws(SystemError) -> ExitStatus {
        while true {
            if let status = try reap(waiting: true) { return status }
        }
    }

    /// Sends a signal to the child.
    package func send(_ signal: Signal) throws(SystemError) {
        _ = try syscall(.kill) { leasehold_kill(id, signal.number) }
    }

    private func reap(waiting: Bool) throws(SystemError) -> ExitStatus? {
        var code: Int32 = 0
        var signal: Int32 = 0
        let ended = try syscall(.waitpid) { unsafe leasehold_reap(id, waiting ? 1 : 0, &code, &signal) }
        if ended == 0 { return nil }
        return signal != 0 ? .killed(signal: signal) : .exited(code)
    }
}

/// A null-terminated array of C strings.
@safe struct CStringArray: ~Copyable {
    let pointer: UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>
    private let count: Int

    init(_ strings: [String]) { self.init(strings.map { Array($0.utf8) }) }

    init(_ strings: [[UInt8]]) {
        count = strings.count
        unsafe pointer = .allocate(capacity: strings.count + 1)
        for (index, bytes) in strings.enumerated() {
            let copy = UnsafeMutablePointer<CChar>.allocate(capacity: bytes.count + 1)
            for (offset, byte) in bytes.enumerated() { unsafe copy[offset] = CChar(bitPattern: byte) }
            unsafe copy[bytes.count] = 0
            unsafe (pointer + index).initialize(to: copy)
        }
        unsafe (pointer + count).initialize(to: nil)
    }

    deinit {
        for index in 0..<count { unsafe pointer[index]?.deallocate() }
        unsafe pointer.deallocate()
    }
}
