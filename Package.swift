// swift-tools-version: 6.3
// Leasehold: a Raft-backed replicated lease store. No package dependencies, on purpose.

import PackageDescription

/// What every Swift target of this package is compiled with.
let strict: [SwiftSetting] = [
    .swiftLanguageMode(.v6),
    .strictMemorySafety(),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
]

/// For targets with types of their own that hold or return spans.
let returnsSpans: [SwiftSetting] = [.enableExperimentalFeature("Lifetimes")]

/// Tests, examples and tools may use unsafe parts of the standard library without marking each use.
let relaxed: [SwiftSetting] = [
    .swiftLanguageMode(.v6),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
]

/// Most of `swift test` is spent compiling. Leaving out the compiler's self-checks saves a tenth of that time. A later
/// compiler may refuse these flags. So they apply only to debug builds, and only to targets that users of the two
/// libraries do not compile.
let withoutSelfChecks = [
    "-sil-verify-none", "-disable-llvm-verify", "-disable-round-trip-debug-types", "-disable-ast-verifier",
    "-disable-sil-ownership-verifier",
].flatMap { ["-Xfrontend", $0] }

/// One job for a target saves more time.
let quickDebugBuild: [SwiftSetting] = [
    .unsafeFlags(["-driver-batch-count", "1"] + withoutSelfChecks, .when(configuration: .debug))
]

/// Compiling a target as a whole saves a further fifth. But the compiler then prints a remark that no flag suppresses,
/// so only the tests are compiled in this way.
let wholeModule = [
    "-whole-module-optimization", "-num-threads", "2", "-no-emit-module-separately-wmo", "-disable-batch-mode",
]

/// CI runs the simulator's tests with the optimized libraries that it has built anyway. Those tests use `@testable`.
let testableInRelease: [SwiftSetting] = [.unsafeFlags(["-enable-testing"], .when(configuration: .release))]

/// The simulator's tests spend their time in the libraries. Optimizing the tests too would take longer than their run.
let unoptimizedInRelease: [SwiftSetting] = [.unsafeFlags(["-Onone"], .when(configuration: .release))]

/// The program loads no library from its own folder. Packages that depend on the libraries are not affected.
let withoutOrigin: [LinkerSetting] = [
    .unsafeFlags(["-ld-path=\(Context.packageDirectory)/Tools/scripts/link-without-origin"], .when(platforms: [.linux]))
]

let forTests = relaxed + [.unsafeFlags(wholeModule + withoutSelfChecks, .when(configuration: .debug))]

/// The pure targets, lowest first: each may import those before it and nothing else.
let pure: [Target] = [
    .target(name: "LeaseholdBase", dependencies: ["CChecksum"], swiftSettings: strict + returnsSpans),
    .target(name: "Raft", dependencies: ["LeaseholdBase"], swiftSettings: strict + returnsSpans),
    .target(name: "LeaseModel", dependencies: ["LeaseholdBase"], swiftSettings: strict + returnsSpans),
    .target(
        name: "LeaseStateMachine", dependencies: ["LeaseholdBase", "LeaseModel"], swiftSettings: strict + returnsSpans),
    .target(
        name: "LeaseholdWire", dependencies: ["LeaseholdBase", "LeaseModel"], swiftSettings: strict + returnsSpans),
    .target(
        name: "LeaseholdPeerWire", dependencies: ["LeaseholdBase", "Raft", "LeaseholdWire"],
        swiftSettings: strict + returnsSpans),
    .target(
        name: "LeaseholdJournal", dependencies: ["LeaseholdBase", "Raft"],
        swiftSettings: strict + returnsSpans),
    .target(
        name: "LeaseholdReplica",
        dependencies: [
            "LeaseholdBase", "Raft", "LeaseModel", "LeaseStateMachine", "LeaseholdWire", "LeaseholdPeerWire",
            "LeaseholdJournal",
        ],
        swiftSettings: strict + returnsSpans),
    .target(
        name: "LeaseholdClientCore", dependencies: ["LeaseholdBase", "LeaseModel", "LeaseholdWire"],
        swiftSettings: strict + returnsSpans),
    .target(
        name: "LeaseholdReports",
        dependencies: ["LeaseholdBase", "LeaseModel", "LeaseholdWire", "LeaseholdClientCore"],
        swiftSettings: strict),
    .target(
        name: "LeaseholdCrontab", dependencies: ["LeaseholdBase", "LeaseholdClientCore"],
        swiftSettings: strict + quickDebugBuild),
    .target(
        name: "LeaseholdHTTP",
        dependencies: [
            "CLeaseholdPage", "LeaseholdBase", "LeaseModel", "LeaseholdWire", "LeaseholdClientCore",
            "LeaseholdReports",
        ], swiftSettings: strict + returnsSpans + quickDebugBuild),
]

/// C without system calls, for instructions that Swift has no name for.
let instructions: [Target] = [.target(name: "CChecksum")]

/// The page for browsers, compiled into the program.
let page: [Target] = [.target(name: "CLeaseholdPage", exclude: ["page.html"])]

/// Selects on Linux the event loop that macOS uses, so that tests can run it.
let backend: [CSetting] =
    Context.environment["PORTABLE_LEASEHOLD_BACKEND"] == "1" ? [.define("LEASEHOLD_PORTABLE")] : []

/// What touches the kernel, and what is built on it.
let impure: [Target] = [
    .target(name: "CLeaseholdSystem", cSettings: backend),
    .target(name: "CLeaseholdTLS"),
    .target(
        name: "LeaseholdSystem", dependencies: ["CLeaseholdSystem", "CLeaseholdTLS", "LeaseholdBase"],
        swiftSettings: strict + returnsSpans),
    .target(
        name: "LeaseholdServer",
        dependencies: [
            "LeaseholdBase", "Raft", "LeaseModel", "LeaseStateMachine", "LeaseholdWire", "LeaseholdJournal",
            "LeaseholdReplica",
            "LeaseholdSystem",
        ], swiftSettings: strict + quickDebugBuild),
    .target(
        name: "Leasehold",
        dependencies: [
            "LeaseholdBase", "LeaseModel", "LeaseholdWire", "LeaseholdClientCore", "LeaseholdSystem",
        ],
        swiftSettings: strict),
    .target(
        name: "LeaseholdGateway",
        dependencies: [
            "LeaseholdBase", "LeaseModel", "LeaseholdWire", "LeaseholdClientCore", "LeaseholdReports",
            "LeaseholdHTTP", "LeaseholdSystem", "Leasehold",
        ],
        swiftSettings: strict),
    .target(
        name: "LeaseholdTesting",
        dependencies: [
            "LeaseholdBase", "LeaseModel", "LeaseholdWire", "LeaseholdJournal", "LeaseholdReplica", "LeaseholdSystem",
            "Leasehold",
        ], swiftSettings: strict + returnsSpans),
    .target(name: "CommandLineToolkit", dependencies: ["LeaseholdBase"], swiftSettings: strict),
    .executableTarget(
        name: "LeaseholdCommand",
        dependencies: [
            "CommandLineToolkit", "LeaseholdBase", "Raft", "LeaseModel", "LeaseStateMachine", "LeaseholdWire",
            "LeaseholdJournal",
            "LeaseholdReplica", "LeaseholdClientCore", "LeaseholdReports", "LeaseholdSystem", "LeaseholdServer",
            "Leasehold", "LeaseholdGateway", "LeaseholdCrontab",
        ], swiftSettings: strict + quickDebugBuild, linkerSettings: withoutOrigin),
    .executableTarget(
        name: "leasehold-examples", dependencies: ["Leasehold"], path: "Tools/examples",
        exclude: ["worker", "server", "java", "recipes"], swiftSettings: relaxed),
    .executableTarget(
        name: "leasehold-worker", dependencies: ["Leasehold"], path: "Tools/examples/worker", swiftSettings: relaxed),
    .executableTarget(
        name: "leasehold-instructions",
        dependencies: [
            "LeaseholdBase", "LeaseModel", "LeaseholdWire", "LeaseholdJournal", "LeaseholdReplica",
            "LeaseholdClientCore",
            "LeaseholdTesting",
        ], path: "Tools/benchmarks/instructions/nodes", swiftSettings: relaxed),
    .executableTarget(
        name: "leasehold-driver", dependencies: ["Leasehold"], path: "Tests/EndToEnd/conformance/drivers/swift",
        swiftSettings: relaxed),
    .executableTarget(
        name: "leasehold-load", dependencies: ["Leasehold"], path: "Tools/benchmarks/load", swiftSettings: relaxed),
]

let everyPureTarget: [Target.Dependency] = [
    "LeaseholdBase", "Raft", "LeaseModel", "LeaseStateMachine", "LeaseholdWire", "LeaseholdPeerWire",
    "LeaseholdJournal",
    "LeaseholdReplica", "LeaseholdClientCore",
]

let simulation: [Target] = [
    .target(
        name: "DiskSimulator", dependencies: ["LeaseholdBase", "Raft", "LeaseholdJournal"],
        path: "Simulation/DiskSimulator", swiftSettings: strict + quickDebugBuild + testableInRelease),
    .target(
        name: "Simulator", dependencies: everyPureTarget + ["DiskSimulator", "LeaseholdHTTP", "LeaseholdSystem"],
        path: "Simulation/Simulator", swiftSettings: strict + quickDebugBuild + testableInRelease),
    .target(name: "CViewerPage", path: "Simulation/CViewerPage", exclude: ["viewer.html"]),
    .executableTarget(
        name: "simulate",
        dependencies: [
            "CommandLineToolkit", "CViewerPage", "LeaseholdBase", "LeaseholdSystem", "DiskSimulator", "Simulator",
        ],
        path: "Simulation/simulate",
        swiftSettings: relaxed + quickDebugBuild + [.enableUpcomingFeature("InternalImportsByDefault")]),
]

/// The tests of the SDK and of the repository use Swift Testing. All others use XCTest, with which they compile in a
/// third of the time.
let tests: [Target] = [
    .target(name: "CAllocationCounter", path: "Tests/CAllocationCounter"),
    .testTarget(name: "TestSupport", dependencies: ["LeaseholdBase"], swiftSettings: forTests),
    .testTarget(name: "LeaseholdBaseTests", dependencies: ["LeaseholdBase", "TestSupport"], swiftSettings: forTests),
    .testTarget(name: "RaftTests", dependencies: ["LeaseholdBase", "Raft", "TestSupport"], swiftSettings: forTests),
    .testTarget(
        name: "LeaseStateMachineTests",
        dependencies: ["LeaseholdBase", "LeaseModel", "LeaseStateMachine", "TestSupport"],
        swiftSettings: forTests),
    .testTarget(
        name: "LeaseholdWireTests",
        dependencies: [
            "LeaseholdBase", "Raft", "LeaseModel", "LeaseStateMachine", "LeaseholdWire", "LeaseholdPeerWire",
            "LeaseholdReplica", "TestSupport",
        ],
        swiftSettings: forTests),
    .testTarget(
        name: "LeaseholdJournalTests",
        dependencies: ["LeaseholdBase", "Raft", "LeaseholdJournal", "DiskSimulator", "TestSupport"],
        swiftSettings: forTests),
    .testTarget(
        name: "LeaseholdReplicaTests",
        dependencies: [
            "CAllocationCounter", "LeaseholdBase", "Raft", "LeaseModel", "LeaseStateMachine", "LeaseholdWire",
            "LeaseholdPeerWire",
            "LeaseholdJournal",
            "LeaseholdReplica", "LeaseholdClientCore", "LeaseholdHTTP", "DiskSimulator", "TestSupport",
        ], swiftSettings: forTests),
    // These tests look into the replicas of a simulated cluster. `SimulatorTests` cannot, because it also runs optimized.
    .testTarget(
        name: "SimulatedReplicaTests", dependencies: everyPureTarget + ["DiskSimulator", "Simulator", "TestSupport"],
        swiftSettings: forTests),
    .testTarget(
        name: "LeaseholdClientCoreTests",
        dependencies: [
            "LeaseholdBase", "LeaseModel", "LeaseStateMachine", "LeaseholdWire", "LeaseholdPeerWire",
            "LeaseholdReplica", "LeaseholdClientCore", "CAllocationCounter", "TestSupport",
        ],
        swiftSettings: forTests),
    .testTarget(
        name: "LeaseholdHTTPTests",
        dependencies: [
            "LeaseholdBase", "LeaseModel", "LeaseStateMachine", "LeaseholdWire", "LeaseholdClientCore",
            "LeaseholdReports",
            "LeaseholdHTTP", "TestSupport",
        ], swiftSettings: forTests),
    .testTarget(
        name: "LeaseholdSystemTests", dependencies: ["LeaseholdBase", "LeaseholdSystem", "TestSupport"],
        swiftSettings: forTests),
    .testTarget(
        name: "LeaseholdServerTests",
        dependencies: everyPureTarget + ["LeaseholdSystem", "LeaseholdServer", "TestSupport"], swiftSettings: forTests),
    .testTarget(
        name: "LeaseholdTests",
        dependencies: everyPureTarget + ["LeaseholdSystem", "LeaseholdServer", "Leasehold", "DiskSimulator"],
        swiftSettings: forTests),
    .testTarget(
        name: "LeaseholdTestingTests",
        dependencies: [
            "LeaseholdBase", "LeaseModel", "LeaseholdClientCore", "LeaseholdSystem", "Leasehold", "LeaseholdTesting",
        ],
        swiftSettings: forTests),
    .testTarget(
        name: "SimulatorTests", dependencies: everyPureTarget + ["DiskSimulator", "Simulator", "TestSupport"],
        swiftSettings: forTests + unoptimizedInRelease),
    .testTarget(
        name: "LeaseholdCommandTests",
        dependencies: everyPureTarget + [
            "CommandLineToolkit", "LeaseholdReports", "LeaseholdHTTP", "LeaseholdSystem", "Leasehold",
            "LeaseholdCommand", "LeaseholdCrontab", "TestSupport",
        ],
        swiftSettings: forTests),
    .testTarget(
        name: "SimulateCommandTests",
        dependencies: ["CommandLineToolkit", "LeaseholdBase", "Simulator", "simulate", "TestSupport"],
        swiftSettings: forTests),
    // These tests read the object files of everything in `Sources`.
    .testTarget(
        name: "RepositoryTests", dependencies: ["LeaseholdCommand", "LeaseholdTesting"], swiftSettings: forTests),
]

let package = Package(
    name: "leasehold",
    // `Array.span` and `InlineArray` need macOS 26. All other features work from macOS 15 on.
    platforms: [.macOS(.v26)],
    // The other executable targets are not exported. In a clone, `swift run` finds them by their names.
    products: [
        .library(name: "Leasehold", targets: ["Leasehold"]),
        .library(name: "LeaseholdTesting", targets: ["LeaseholdTesting"]),
        .executable(name: "leasehold", targets: ["LeaseholdCommand"]),
    ],
    targets: instructions + page + pure + impure + simulation + tests)

// `Tools/test` reduces the package to one test target and its dependencies. Their flags must stay the same: objects of
// different compilation modes in one build folder do not link.
if let onlyTestTarget = Context.environment["ONLY_LEASEHOLD_TEST_TARGET"] {
    var needed: Set = [onlyTestTarget]
    // Each target is listed after its dependencies.
    for target in package.targets.reversed() where needed.contains(target.name) {
        for case .byNameItem(let name, _) in target.dependencies { needed.insert(name) }
    }
    package.targets.removeAll { !needed.contains($0.name) }
    // Tests start the programs that they depend on.
    package.products.removeAll { ($0 as? Product.Executable)?.targets.allSatisfy(needed.contains) != true }
}
