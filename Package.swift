// swift-tools-version: 6.2
import PackageDescription

/// Settings of every Swift target of ours: language mode 6 comes from the tools version, warnings are errors.
///
/// With SUANPAN_MUTATIONS in the environment the known bugs of `Mutation` are compiled in. Only tests of the simulator
/// use such a build.
let strict: [SwiftSetting] =
    [.treatAllWarnings(as: .error)]
    + (Context.environment["SUANPAN_MUTATIONS"] == nil ? [] : [.define("SUANPAN_MUTATIONS")])

/// For code that waits most of its time: commands, the launcher and tests. Without optimisation they compile three
/// times as fast.
let quickToBuild = strict + [.unsafeFlags(["-Onone"], .when(configuration: .release))]

/// A target of ours. The order of the list below is the order of the layers: a target imports only from rows above it.
func layer(
    _ name: String, _ dependencies: [Target.Dependency] = [], settings: [SwiftSetting] = strict
) -> Target {
    .target(name: name, dependencies: dependencies, swiftSettings: settings)
}

func tests(
    _ name: String, _ dependencies: [Target.Dependency], resources: [Resource] = [],
    settings: [SwiftSetting] = quickToBuild
) -> Target {
    .testTarget(name: name, dependencies: dependencies, resources: resources, swiftSettings: settings)
}

let nioCore = Target.Dependency.product(name: "NIOCore", package: "swift-nio")
let nioPosix = Target.Dependency.product(name: "NIOPosix", package: "swift-nio")
let nioEmbedded = Target.Dependency.product(name: "NIOEmbedded", package: "swift-nio")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")
let arguments = Target.Dependency.product(name: "ArgumentParser", package: "swift-argument-parser")
let collections = Target.Dependency.product(name: "DequeModule", package: "swift-collections")
let histogram = Target.Dependency.product(name: "Histogram", package: "hdrhistogram-swift")
let yams = Target.Dependency.product(name: "Yams", package: "Yams")

let package = Package(
    name: "suanpan",
    products: [.executable(name: "suanpan", targets: ["suanpan"])],
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.0"),
        .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
        .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift", from: "0.2.0"),
        .package(url: "https://github.com/jpsim/Yams", from: "6.2.2"),
    ],
    targets: [
        // Sans-IO: no clock, socket, file, thread, random source or Foundation.
        .target(name: "CChecksum"),
        layer("ClearingModel"),
        layer("Text", ["ClearingModel"]),
        layer("Wire", ["ClearingModel", "CChecksum"]),
        layer("Raft", ["ClearingModel", "Wire", collections]),
        layer("Ledger", ["ClearingModel", "Wire"]),
        layer("LogStore", ["ClearingModel", "Wire", "Raft", "Ledger"]),
        layer("Engine", ["ClearingModel", "Wire", "Raft", "Ledger", "LogStore", collections]),
        layer("Client", ["ClearingModel", "Wire"]),
        layer("Settlement", ["ClearingModel", "Text", "Wire", "Ledger"]),
        // What merchants and payers show: texts and QR codes.
        layer("Codes", ["ClearingModel", "Text"], settings: quickToBuild),
        // The machine.
        .systemLibrary(name: "COpenSSL", pkgConfig: "openssl", providers: [.apt(["libssl-dev"])]),
        .target(name: "CPlatform"),
        layer("TLS", ["ClearingModel", "Wire", "COpenSSL", nioCore, nioPosix]),
        layer(
            "Node",
            [
                "ClearingModel", "Wire", "Raft", "Ledger", "LogStore", "Engine", "TLS", "CPlatform", "Text", nioCore,
                nioPosix, logging,
            ]),
        layer("ClientConnection", ["ClearingModel", "Wire", "Client", "TLS", "CPlatform", nioCore, nioPosix]),
        layer(
            "Workload",
            ["ClearingModel", "Wire", "Client", "ClientConnection", "CPlatform", "Text", nioCore, nioPosix, histogram]),
        layer("Audit", ["ClearingModel", "CChecksum", "Text"]),
        layer(
            "Simulation",
            ["ClearingModel", "Wire", "Raft", "Ledger", "LogStore", "Engine", "Client", "Audit", "Text", collections]),
        // Files in YAML, and errors that name a line.
        layer("Settings", [yams], settings: quickToBuild),
        layer("Faults", ["ClearingModel", "Text", "Settings"], settings: quickToBuild),
        layer(
            "LocalCluster", ["ClearingModel", "Wire", "Settlement", "TLS", "CPlatform", "Text", "Settings", "Faults"],
            settings: quickToBuild),
        layer("Reports", ["Text"], settings: quickToBuild),
        // Alerts and a dashboard for Prometheus and Grafana.
        layer("Monitoring", ["ClearingModel", "Text"], settings: quickToBuild),
        layer("Chaos", ["ClearingModel", "Text", "Faults", "Reports"], settings: quickToBuild),
        layer(
            "Bench", ["ClearingModel", "Workload", "Audit", "LocalCluster", "Text", "Reports"], settings: quickToBuild),
        // The files of the console's page, as bytes.
        .target(name: "CConsolePage", exclude: ["console.html", "console.css", "console.js"]),
        layer(
            "Console",
            [
                "ClearingModel", "Wire", "Text", "Settings", "Faults", "LocalCluster", "Reports", "CConsolePage",
                nioCore, nioPosix,
            ],
            settings: quickToBuild),
        // What a cluster carries, how long it is enough, and what it costs.
        layer("Planning", ["ClearingModel", "Text", "LocalCluster", "Reports"], settings: quickToBuild),
        layer("CommandSupport", ["CPlatform", "Text"], settings: quickToBuild),
        .executableTarget(
            name: "simulator",
            dependencies: [
                "ClearingModel", "Simulation", "Text", "Settings", "Faults", "CPlatform", "CommandSupport", arguments,
            ],
            swiftSettings: strict),
        .executableTarget(
            name: "suanpan",
            dependencies: [
                "ClearingModel", "Wire", "LogStore", "Client", "Settlement", "Codes", "TLS", "Node", "ClientConnection",
                "Workload", "Audit", "LocalCluster", "Bench", "CPlatform", "Text", "CommandSupport", "Settings",
                "Faults", "Chaos", "Reports", "Console", "Planning", "Monitoring", arguments, logging, yams, nioCore,
                nioPosix,
            ],
            swiftSettings: quickToBuild),
        .executableTarget(
            name: "microbench",
            dependencies: ["ClearingModel", "Wire", "Raft", "Ledger", "LogStore", "TLS", "CPlatform", nioCore],
            swiftSettings: strict),
        // What tests share: no product has it.
        .target(
            name: "TestKit", dependencies: ["ClearingModel", "Wire", "Raft", "Ledger", "LogStore", "Engine"],
            path: "Tests/TestKit", swiftSettings: strict),
        // Tests mirror the sources; ClusterTests starts real processes. Two of them run thousands of random histories,
        // and are optimised for that.
        tests("ClearingModelTests", ["ClearingModel"]),
        tests("TextTests", ["ClearingModel", "Text"]),
        tests("WireTests", ["ClearingModel", "CChecksum", "Wire"]),
        tests("RaftTests", ["ClearingModel", "Wire", "Raft"], resources: [.copy("Scripts")], settings: strict),
        tests("LedgerTests", ["ClearingModel", "Wire", "Ledger", "TestKit"]),
        tests(
            "LogStoreTests", ["ClearingModel", "Wire", "Raft", "Ledger", "LogStore", "TestKit"], settings: strict),
        tests("EngineTests", ["ClearingModel", "Wire", "LogStore", "Engine", "TestKit"]),
        tests("ClientTests", ["ClearingModel", "Wire", "Client", "TestKit"]),
        tests("SettlementTests", ["ClearingModel", "Text", "Wire", "Ledger", "Settlement"]),
        tests("CodesTests", ["ClearingModel", "Text", "Codes"]),
        tests("TLSTests", ["ClearingModel", "Wire", "TLS", "COpenSSL", nioCore, nioPosix, nioEmbedded]),
        tests(
            "NodeTests",
            ["ClearingModel", "Wire", "LogStore", "TLS", "Text", "Node", "TestKit", nioCore, nioPosix, logging]),
        tests(
            "WorkloadTests",
            ["ClearingModel", "Wire", "Client", "TLS", "ClientConnection", "Workload", "TestKit", nioCore, nioPosix]),
        tests("AuditTests", ["ClearingModel", "Wire", "Raft", "Ledger", "LogStore", "Audit", "TestKit"]),
        tests(
            "SimulationTests",
            [
                "ClearingModel", "Wire", "Raft", "Ledger", "LogStore", "Engine", "Client", "Audit", "Simulation",
                "TestKit",
            ]),
        tests("FaultsTests", ["ClearingModel", "Settings", "Faults"]),
        tests("ChaosTests", ["Faults", "Chaos", "Reports", "TestKit"]),
        tests("LocalClusterTests", ["ClearingModel", "Wire", "TLS", "Settings", "Faults", "LocalCluster", "Text"]),
        tests(
            "ConsoleTests",
            ["ClearingModel", "Wire", "Faults", "LocalCluster", "Reports", "Console", "TestKit", nioCore, nioPosix]),
        tests("MonitoringTests", ["ClearingModel", "Text", "Engine", "Node", "Monitoring", logging]),
        tests("PlanningTests", ["ClearingModel", "LocalCluster", "Planning", "TestKit"]),
        tests("BenchTests", ["ClearingModel", "Workload", "Audit", "LocalCluster", "Bench", "TestKit"]),
        tests("ClusterTests", ["ClearingModel", "Wire", "TLS", "COpenSSL", "Text", nioCore, yams]),
    ]
)
