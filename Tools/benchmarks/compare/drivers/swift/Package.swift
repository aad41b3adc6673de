// swift-tools-version: 6.3
// A package of its own, so that the driver sees only public API, and can use the SDK of another checkout.

import PackageDescription

let package = Package(
    name: "driver",
    platforms: [.macOS(.v26)],
    dependencies: [.package(name: "leasehold", path: Context.environment["CHECKOUT"] ?? "../../../../..")],
    targets: [.executableTarget(name: "driver", dependencies: [.product(name: "Leasehold", package: "leasehold")])]
)
