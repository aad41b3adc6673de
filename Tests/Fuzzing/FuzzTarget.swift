import Foundation

/// A part of the program that handles input from outside, and the rules that hold for every input.
struct FuzzTarget: Sendable {
    /// The name on the command line.
    let name: String
    /// Valid inputs. The fuzzer changes and combines them.
    let seeds: @Sendable () -> [[UInt8]]
    /// Handles one input. Ends the process if something does not hold.
    let run: @Sendable ([UInt8]) -> Void

    static let all = [
        frames, messages, texts, rights, commands, snapshots, backups, journal, clientPort, peerPort, clientLibrary,
        certificates, handshakeMessages, tls, http, httpParts,
    ]
}

#if TIMED
/// Whether this build measures processor time. It skips the rules, whose checks would count as time of the program.
let isTimed = true
#else
let isTimed = false
#endif

/// Ends the process if a condition does not hold. The fuzzer then saves the input.
func require(_ condition: @autoclosure () -> Bool, _ message: @autoclosure () -> String) {
    if !isTimed, !condition() { fatalError("this must hold for every input: \(message())") }
}

/// Ends the process if an invariant is broken.
func requireNone(_ violations: @autoclosure () -> [String]) { require(violations().isEmpty, "\(violations())") }

// MARK: Called by libFuzzer

private let environment = ProcessInfo.processInfo.environment
private let target = FuzzTarget.all.first { $0.name == environment["FUZZ_TARGET"] }

/// Without a target, prints the names of all. With a folder for seeds, writes them and exits.
@_cdecl("LLVMFuzzerInitialize")
public func initializeFuzzer(_ count: UnsafeMutableRawPointer?, _ arguments: UnsafeMutableRawPointer?) -> CInt {
    guard let target else {
        for target in FuzzTarget.all { print(target.name) }
        exit(0)
    }
    guard let folder = environment["FUZZ_SEEDS"] else { return 0 }
    for (index, seed) in target.seeds().enumerated() {
        guard FileManager.default.createFile(atPath: "\(folder)/seed-\(index)", contents: Data(seed)) else { exit(1) }
    }
    exit(0)
}

/// Handles one input.
@_cdecl("LLVMFuzzerTestOneInput")
public func testOneInput(_ bytes: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    guard let target else { return 0 }
    let input = Array(UnsafeBufferPointer(start: bytes, count: count))
    #if TIMED
    runTimed(input, target.run)
    #else
    target.run(input)
    #endif
    return 0
}
