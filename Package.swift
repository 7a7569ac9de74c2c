// swift-tools-version: 6.2
import PackageDescription

/// Settings of every Swift target of ours: language mode 6 comes from the tools version, warnings are errors.
///
/// With SUANPAN_MUTATIONS in the environment the known bugs of `Mutation` are compiled in. Only tests of the simulator
/// use such a build.
let strict: [SwiftSetting] =
    [.treatAllWarnings(as: .error)]
    + (Context.environment["SUANPAN_MUTATIONS"] == nil ? [] : [.define("SUANPAN_MUTATIONS")])

/// For tests only. Without optimisation they compile three times as fast.
let unoptimised = strict + [.unsafeFlags(["-Onone"], .when(configuration: .release))]

/// The package of each module that is not ours.
let packages = [
    "ArgumentParser": "swift-argument-parser", "AsyncAlgorithms": "swift-async-algorithms",
    "DequeModule": "swift-collections", "Histogram": "hdrhistogram-swift", "Logging": "swift-log",
    "Mustache": "swift-mustache", "NIOCore": "swift-nio", "NIOEmbedded": "swift-nio", "NIOHTTP1": "swift-nio",
    "NIOPosix": "swift-nio", "ServiceLifecycle": "swift-service-lifecycle", "Subprocess": "swift-subprocess",
    "SystemPackage": "swift-system", "UnixSignals": "swift-service-lifecycle", "Yams": "Yams",
]

/// A target may also import what these modules import.
func modules(_ names: [String]) -> [Target.Dependency] {
    names.map { name in packages[name].map { .product(name: name, package: $0) } ?? .target(name: name) }
}

func name(_ path: String) -> String { String(path.split(separator: "/")[1]) }

func library(_ path: String, _ uses: [String]) -> Target {
    .target(name: name(path), dependencies: modules(uses), path: "Sources/\(path)", swiftSettings: strict)
}

func program(_ path: String, _ uses: [String]) -> Target {
    .executableTarget(name: name(path), dependencies: modules(uses), path: "Sources/\(path)", swiftSettings: strict)
}

func systemLibrary(_ path: String, pkgConfig: String, apt: String) -> Target {
    .systemLibrary(name: name(path), path: "Sources/\(path)", pkgConfig: pkgConfig, providers: [.apt([apt])])
}

/// An example sees only what a program in another package sees.
func example(_ folder: String) -> Target {
    .executableTarget(
        name: "example-\(folder.lowercased())", dependencies: ["SuanpanClient"], path: "docs/examples/\(folder)",
        packageAccess: false, swiftSettings: strict)
}

func tests(
    _ name: String, _ uses: [String], resources: [Resource] = [], settings: [SwiftSetting] = unoptimised
) -> Target {
    .testTarget(name: name, dependencies: modules(uses), resources: resources, swiftSettings: settings)
}

let package = Package(
    name: "suanpan",
    products: [
        .executable(name: "suanpan", targets: ["suanpan"]),
        .library(name: "SuanpanClient", targets: ["SuanpanClient"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.0"),
        .package(url: "https://github.com/apple/swift-async-algorithms", from: "1.1.0"),
        .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.0"),
        .package(url: "https://github.com/apple/swift-system", from: "1.8.0"),
        .package(url: "https://github.com/swiftlang/swift-subprocess", from: "1.0.0"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
        .package(url: "https://github.com/hummingbird-project/swift-mustache", from: "2.1.0"),
        .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift", from: "0.2.0"),
        .package(url: "https://github.com/jpsim/Yams", from: "6.2.2"),
    ],
    targets: [
        .target(name: "CChecksum", path: "Sources/Core/CChecksum"),
        library("Core/ClearingModel", []),
        library("Core/Wire", ["CChecksum", "ClearingModel"]),
        library("Core/Ledger", ["Wire"]),
        library("Core/Meters", ["Wire"]),
        library("Core/Raft", ["Wire", "DequeModule"]),
        library("Core/Growth", ["Wire"]),
        library("Core/LogStore", ["Ledger", "Raft"]),
        library("Core/Backup", ["Growth", "LogStore"]),
        library("Core/Engine", ["Backup", "Meters"]),

        systemLibrary("Server/COpenSSL", pkgConfig: "openssl", apt: "libssl-dev"),
        .target(name: "CPlatform", path: "Sources/Server/CPlatform"),
        library("Server/Configuration", ["Text", "Yams"]),
        library("Server/TLS", ["COpenSSL", "Wire", "NIOCore", "NIOPosix"]),
        library("Server/HTTP", ["TLS", "NIOHTTP1"]),
        library("Server/Node", ["CPlatform", "Engine", "HTTP", "Text", "Logging"]),

        library("Client/Client", ["Wire"]),
        library("Client/SuanpanClient", ["CPlatform", "Client", "TLS"]),

        systemLibrary("Clearing/CLibPQ", pkgConfig: "libpq", apt: "libpq-dev"),
        systemLibrary("Clearing/CLibXML2", pkgConfig: "libxml-2.0", apt: "libxml2-dev"),
        systemLibrary("Clearing/CQREncode", pkgConfig: "libqrencode", apt: "libqrencode-dev"),
        systemLibrary("Clearing/CSQLite", pkgConfig: "sqlite3", apt: "libsqlite3-dev"),
        library("Clearing/FX", ["Client", "Text"]),
        library("Clearing/Settlement", ["Client", "Ledger", "Text"]),
        library("Clearing/Codes", ["CQREncode", "TLS", "Text"]),
        library("Clearing/GatewayModel", ["Codes"]),
        library("Clearing/GatewayStore", ["CLibPQ", "CSQLite", "FX", "TLS"]),
        library("Clearing/ISO20022", ["CLibXML2", "Settlement", "TLS"]),
        library("Clearing/Oversight", ["Embedded", "Reports", "SuanpanClient", "Subprocess", "SystemPackage"]),
        library("Clearing/Cards", ["GatewayStore", "HTTP", "Meters", "SuanpanClient", "DequeModule", "Logging"]),
        library(
            "Clearing/Gateway",
            [
                "Embedded", "GatewayModel", "GatewayStore", "HTTP", "ISO20022", "Meters", "SuanpanClient", "Logging",
                "ServiceLifecycle",
            ]),
        library("Clearing/Participants", ["ISO20022", "LocalCluster", "Workload"]),

        library("Verification/Audit", ["CChecksum", "Text"]),
        program("Verification/microbench", ["CPlatform", "LogStore", "TLS"]),
        library("Verification/Simulation", ["Audit", "Engine", "Settlement"]),
        program("Verification/simulator", ["CommandSupport", "Faults", "Simulation", "ArgumentParser"]),

        .target(name: "CEmbedded", path: "Sources/Tools/CEmbedded", exclude: ["console", "gateway"]),
        library("Tools/Text", ["ClearingModel"]),
        library("Tools/Reports", ["Text"]),
        library("Tools/CommandSupport", ["CPlatform", "Text"]),
        library("Tools/Embedded", ["CEmbedded", "Text", "Mustache"]),
        library("Tools/Faults", ["Configuration"]),
        library("Tools/Workload", ["SuanpanClient", "Text", "Histogram"]),
        library(
            "Tools/LocalCluster",
            [
                "Codes", "CommandSupport", "FX", "Faults", "Growth", "HTTP", "LogStore", "Settlement", "SuanpanClient",
                "AsyncAlgorithms", "ServiceLifecycle", "Subprocess", "SystemPackage",
            ]),
        library("Tools/Admin", ["Backup", "LocalCluster", "Meters"]),
        library("Tools/Console", ["Embedded", "LocalCluster", "Reports", "Workload"]),
        library("Tools/Experiments", ["Admin", "Audit", "Embedded", "Participants", "Reports"]),
        library(
            "Tools/Commands",
            [
                "Admin", "Cards", "Console", "Experiments", "Gateway", "Node", "Oversight", "ArgumentParser",
                "UnixSignals",
            ]),
        program("Tools/suanpan", ["Commands"]),

        example("Bank"),
        example("Payer"),

        // What tests share.
        .target(name: "TestKit", dependencies: modules(["Engine"]), path: "Tests/TestKit", swiftSettings: strict),
        // Two suites run thousands of random histories, and are optimised for that. ClusterTests starts real processes.
        tests("AuditTests", ["Audit", "TestKit"]),
        tests("CardsTests", ["Cards"]),
        tests("ClearingModelTests", ["ClearingModel"]),
        tests("ClientTests", ["Client", "TestKit"]),
        tests("ClusterTests", ["Node", "SuanpanClient", "Yams"]),
        tests("CodesTests", ["Codes"]),
        tests("CommandsTests", ["Commands"]),
        tests("ConsoleTests", ["Console", "TestKit"]),
        tests("EmbeddedTests", ["Embedded"]),
        tests("EngineTests", ["Client", "TestKit"]),
        tests("ExperimentsTests", ["Experiments", "TestKit"]),
        tests("FXTests", ["GatewayStore", "TestKit"]),
        tests("FaultsTests", ["Faults"]),
        tests("GatewayModelTests", ["GatewayModel"]),
        tests("GatewayStoreTests", ["GatewayStore", "TestKit"]),
        tests("GatewayTests", ["Gateway"]),
        tests("GrowthTests", ["Growth"]),
        tests("HTTPTests", ["HTTP"]),
        tests("ISO20022Tests", ["ISO20022"]),
        tests("LedgerTests", ["TestKit"]),
        tests("LocalClusterTests", ["LocalCluster"]),
        tests("LogStoreTests", ["TestKit"], settings: strict),
        tests("MonitoringTests", ["Admin", "Cards", "Gateway", "Node", "Yams"]),
        tests("NodeTests", ["Node", "TestKit"]),
        tests("OversightTests", ["Oversight", "Settlement"]),
        tests("RaftTests", ["Raft"], resources: [.copy("Scripts")], settings: strict),
        tests("SettlementTests", ["ISO20022", "TestKit"]),
        tests("SimulationTests", ["Simulation", "TestKit"]),
        tests("TLSTests", ["TLS", "NIOEmbedded"]),
        tests("TextTests", ["Text"]),
        tests("WireTests", ["Wire"]),
        tests("WorkloadTests", ["Participants", "TestKit"]),
    ]
)

// SwiftPM rebuilds a target only if a direct dependency has changed. So each target also depends on what its
// dependencies use. Otherwise an incremental build could link two layouts of one type, and corrupt memory.
@MainActor func dependencies(of target: Target, seen: inout Set<String>) -> [Target.Dependency] {
    target.dependencies.flatMap { dependency -> [Target.Dependency] in
        switch dependency {
        case .targetItem(let name, _), .byNameItem(let name, _):
            guard seen.insert(name).inserted, let used = package.targets.first(where: { $0.name == name }) else {
                return []
            }
            return [dependency] + dependencies(of: used, seen: &seen)
        case .productItem(let name, _, _, _): return seen.insert(name).inserted ? [dependency] : []
        @unknown default: return [dependency]
        }
    }
}

for target in package.targets where target.type != .system {
    var seen: Set<String> = []
    target.dependencies = dependencies(of: target, seen: &seen)
}
