import LeaseholdCommand
import LeaseholdSystem
import Testing

struct NodeProcessTests {
    @Test func killedProcessesAreRestartedUnchanged() throws {
        let directory = "/tmp/leasehold-node-process-\(try SystemRandom.next())"
        try FileSystem.makeDirectory(directory)
        defer { try? FileSystem.removeTree(directory) }
        let path = "\(directory)/log"
        let log = try File(path, .append)
        // The argument "serve" makes it look like a node. It prints its arguments, environment and directory, and then
        // blocks
        // unless the file "stop" exists.
        let script = "echo \"$0 $1 $MARK $(pwd -P)\"; [ -e stop ] || read -r line < wait"
        var options = ChildProcess.Options(arguments: ["sh", "-c", script, "serve", "two words"])
        options.environment = ["MARK=a b", "PATH=/bin:/usr/bin"]
        options.directory = directory
        options.output = log.number
        options.error = log.number
        var pipe = ChildProcess.Options(arguments: ["mkfifo", "wait"])
        pipe.directory = directory
        #expect(try ChildProcess.spawn(executable: "/bin/mkfifo", pipe).wait() == .exited(0))
        let first = try ChildProcess.spawn(executable: "/bin/sh", options)
        // The kernel shows the arguments of a new program only a moment after its start.
        while try FileSystem.readAll(path).isEmpty {}
        let process = try NodeProcess(first.id)
        #expect(process.isNode)
        #expect(!process.isGone)
        process.kill()
        #expect(try first.wait() == .killed(signal: 9))
        #expect(process.isGone)

        try FileSystem.writeAll([], to: "\(directory)/stop")
        #expect(try process.start().wait() == .exited(0))
        let lines = String(decoding: try FileSystem.readAll(path), as: UTF8.self).split(separator: "\n")
        #expect(lines.last == "serve two words a b \(directory)")
    }

    @Test func otherProcessesAreNotNodes() throws {
        #expect(!(try NodeProcess(CurrentProcess.id).isNode))
        #expect(throws: SystemError.self) { try NodeProcess(Int32.max) }
    }
}
