// swift-tools-version: 6.2
import PackageDescription

// MARK: - The design

/// The targets, in layers from the bottom up. Each names exactly what it imports, and that stands earlier in the list.
/// `LayerTests` checks both. The folder `Ledger` becomes the module `SuanpanLedger`.
///
/// A `library` is optimised. A `coldLibrary` is optimised only in `make release` and for profiles, because it compiles
/// four times as fast without. Code that runs for each payment of the peak belongs in a `library`.
let sources: [Target] = [
    // Sans-IO: no clock, socket, file, thread or random source.
    cLibrary("Core/CChecksum"),
    systemLibrary("Core/CPrefetch"),
    library("Core/ClearingModel"),
    library("Core/Wire", imports: "CChecksum", "ClearingModel"),
    library("Core/FileFormats", imports: "ClearingModel", "Wire"),
    library("Core/Ledger", imports: "CPrefetch", "ClearingModel", "Wire"),
    library("Core/Meters", imports: "ClearingModel", "Wire"),
    library("Core/Raft", imports: "ClearingModel", "Wire", "DequeModule"),
    coldLibrary("Core/Growth", imports: "ClearingModel", "Wire"),
    library("Core/LogStore", imports: "ClearingModel", "FileFormats", "Ledger", "Raft", "Wire"),
    library("Core/Backup", imports: "ClearingModel", "FileFormats", "Growth", "Ledger", "LogStore", "Raft", "Wire"),
    library(
        "Core/Engine", imports: "Backup", "ClearingModel", "FileFormats", "Growth", "Ledger", "LogStore", "Meters",
        "Raft", "Wire", "DequeModule"),

    // Text, configuration, databases and the C libraries.
    cLibrary("Support/CCommit", headers: "."),
    systemLibrary("Support/CEmbedded"),
    cLibrary("Support/CEmbeddedFiles", headers: ".", exclude: ["console", "gateway"]),
    systemLibrary("Support/CJansson", pkgConfig: "jansson", apt: "libjansson-dev"),
    systemLibrary("Support/CLibPQ", pkgConfig: "libpq", apt: "libpq-dev"),
    systemLibrary("Support/CLibXML2", pkgConfig: "libxml-2.0", apt: "libxml2-dev"),
    systemLibrary("Support/CMalloc"),
    systemLibrary("Support/COpenSSL", pkgConfig: "openssl", apt: "libssl-dev"),
    cLibrary("Support/CPlatform"),
    systemLibrary("Support/CQREncode", pkgConfig: "libqrencode", apt: "libqrencode-dev"),
    systemLibrary("Support/CReaper"),
    systemLibrary("Support/CSQLite", pkgConfig: "sqlite3", apt: "libsqlite3-dev"),
    library("Support/Text", imports: "CJansson", "ClearingModel"),
    library("Support/Digests", imports: "COpenSSL", "ClearingModel"),
    library("Support/SQL", imports: "CLibPQ", "CSQLite", "DequeModule"),
    coldLibrary("Support/Reports", imports: "Text"),
    library("Support/Embedded", imports: "CEmbedded", "Text", "Mustache"),
    coldLibrary("Support/Configuration", imports: "ClearingModel", "Text", "Yams"),
    coldLibrary("Support/Faults", imports: "ClearingModel", "Text"),
    library("Support/CommandSupport", imports: "CPlatform", "Text"),
    coldLibrary("Support/Files", imports: "CPlatform", "CommandSupport", "Text", "SystemPackage"),

    // Connections, and what every server process has: a log and an admin port.
    library("Network/TLS", imports: "COpenSSL", "ClearingModel", "Wire", "NIOCore", "NIOPosix"),
    library("Network/HTTP", imports: "TLS", "Wire", "NIOCore", "NIOHTTP1", "NIOPosix"),
    library(
        "Network/Service", imports: "CPlatform", "ClearingModel", "HTTP", "TLS", "Text", "Wire", "DequeModule",
        "Logging", "NIOCore", "NIOPosix"),

    // Routing and retries, and the public library on top of them.
    library("Client/ClientCore", imports: "ClearingModel", "Wire"),
    library(
        "Client/SuanpanClient", imports: "CPlatform", "ClearingModel", "ClientCore", "TLS", "Wire", "NIOCore",
        "NIOPosix"),

    // The business rules outside the ledger.
    library("Clearing/Settlement", imports: "ClearingModel", "ClientCore", "Text", "Wire"),
    coldLibrary("Clearing/Codes", imports: "CQREncode", "ClearingModel", "Digests", "Text"),
    coldLibrary("Clearing/FX", imports: "ClearingModel", "ClientCore", "SQL", "Text", "Wire"),
    library("Clearing/ISO20022", imports: "CLibXML2", "ClearingModel", "Digests", "Settlement", "Text"),
    library("Clearing/TestAccounts", imports: "ClearingModel", "Digests"),
    coldLibrary(
        "Clearing/Products", imports: "ClearingModel", "ClientCore", "Codes", "Settlement", "SuanpanClient", "Wire"),

    // The processes of a network.
    library(
        "Services/Node", imports: "CPlatform", "ClearingModel", "Engine", "FileFormats", "Files", "HTTP", "LogStore",
        "Meters", "Service", "TLS", "Text", "Wire", "Logging", "NIOCore", "NIOHTTP1", "NIOPosix"),
    library("Services/GatewayModel", imports: "ClearingModel", "Codes", "Digests", "ISO20022", "Text"),
    library("Services/GatewayStore", imports: "ClearingModel", "ClientCore", "Digests", "SQL", "Wire", "DequeModule"),
    library(
        "Services/Gateway", imports: "CPlatform", "ClearingModel", "ClientCore", "Codes", "Digests", "Embedded", "FX",
        "Faults", "GatewayModel", "GatewayStore", "HTTP", "ISO20022", "Meters", "Products", "SQL", "Service",
        "Settlement",
        "SuanpanClient", "TLS", "TestAccounts", "Text", "Wire", "DequeModule", "Logging", "NIOCore", "NIOHTTP1",
        "NIOPosix", "ServiceLifecycle"),
    coldLibrary(
        "Services/Cards", imports: "ClearingModel", "HTTP", "Meters", "SQL", "Service", "SuanpanClient", "TLS", "Text",
        "Wire", "DequeModule", "Logging", "NIOCore", "NIOPosix"),
    library("Services/ArchiveRows", imports: "ClearingModel", "ClientCore", "Text", "Wire"),
    coldLibrary(
        "Services/Oversight", imports: "ArchiveRows", "CPlatform", "ClearingModel", "ClientCore", "CommandSupport",
        "Digests", "Embedded", "Files", "Meters", "Reports", "SuanpanClient", "Text", "Wire", "NIOPosix", "Subprocess",
        "SystemPackage"),

    // What an operator does to a cluster.
    library("Operations/Directory", imports: "ClearingModel", "Codes", "CommandSupport", "Digests", "Text", "Wire"),
    coldLibrary(
        "Operations/Workspace", imports: "ClearingModel", "CommandSupport", "Configuration", "Digests", "FX",
        "FileFormats", "Files", "Settlement", "SuanpanClient", "TLS", "Text", "Wire"),
    coldLibrary(
        "Operations/Admin", imports: "Backup", "CPlatform", "ClearingModel", "ClientCore", "CommandSupport",
        "Configuration", "Directory", "Files", "Growth", "HTTP", "ISO20022", "Meters", "Settlement", "SuanpanClient",
        "TLS", "Text", "Wire", "Workspace", "AsyncAlgorithms", "SystemPackage"),
    coldLibrary(
        "Operations/GatewayProcess", imports: "CMalloc", "Cards", "ClearingModel", "CommandSupport", "Configuration",
        "FX", "Faults", "Files", "Gateway", "GatewayStore", "HTTP", "ISO20022", "SQL", "Service", "SuanpanClient",
        "TLS", "Text", "Wire", "Workspace", "Logging", "ServiceLifecycle"),

    // Independent checks of the core.
    library("Verification/Audit", imports: "CChecksum", "ClearingModel", "Text"),
    library(
        "Verification/Simulation", imports: "Audit", "Backup", "ClearingModel", "ClientCore", "Engine", "FileFormats",
        "Growth", "Ledger", "LogStore", "Raft", "Settlement", "Text", "Wire", "DequeModule"),
    program(
        "Verification/simulator", imports: "CPlatform", "ClearingModel", "CommandSupport", "Simulation", "Text",
        "ArgumentParser"),
    program(
        "Verification/microbench", imports: "CPlatform", "ClearingModel", "ClientCore", "CommandSupport", "Engine",
        "Ledger", "LogStore", "Raft", "TLS", "Wire", "NIOCore"),

    // Local processes, load, simulated parties and experiments.
    coldLibrary(
        "Lab/Supervisor", imports: "Admin", "CPlatform", "CReaper", "ClearingModel", "CommandSupport", "Configuration",
        "Faults", "Files", "SuanpanClient", "Text", "Wire", "Workspace", "ServiceLifecycle", "Subprocess",
        "SystemPackage"),
    library(
        "Lab/Workload", imports: "CPlatform", "CPrefetch", "ClearingModel", "ClientCore", "CommandSupport", "Faults",
        "Files", "SuanpanClient", "Text", "Wire", "DequeModule", "HeapModule", "Histogram", "NIOCore", "NIOPosix"),
    library(
        "Lab/SimulatedBanks", imports: "ClearingModel", "ClientCore", "CommandSupport", "SuanpanClient", "TestAccounts",
        "Text", "Wire", "Workload", "DequeModule", "NIOCore", "NIOPosix"),
    coldLibrary(
        "Lab/Scenarios", imports: "ClearingModel", "CommandSupport", "Configuration", "Embedded", "Faults", "Text",
        "Workspace", "Yams"),
    coldLibrary(
        "Lab/Verdicts", imports: "Admin", "Audit", "ClearingModel", "Faults", "GatewayModel", "Reports", "Scenarios",
        "Settlement", "Text", "Wire", "Workload", "Workspace"),
    coldLibrary(
        "Lab/Runner", imports: "Admin", "Audit", "ClearingModel", "ClientCore", "CommandSupport", "Configuration",
        "Digests", "FX", "Faults", "Files", "GatewayModel", "GatewayStore", "HTTP", "Scenarios", "SuanpanClient",
        "Supervisor", "Text", "Verdicts", "Wire", "Workload", "Workspace", "NIOCore", "ServiceLifecycle"),
    coldLibrary(
        "Lab/Benchmarks", imports: "Admin", "ClearingModel", "CommandSupport", "Embedded", "Faults", "Files", "HTTP",
        "Runner",
        "Scenarios", "SuanpanClient", "Supervisor", "Text", "Verdicts", "Wire", "Workload", "Workspace",
        "ServiceLifecycle"),
    coldLibrary(
        "Lab/Capacity", imports: "Admin", "ClearingModel", "CommandSupport", "Configuration", "Faults", "Files",
        "GatewayStore", "Reports", "Runner", "SQL", "Scenarios", "Supervisor", "Text", "Verdicts", "Workload",
        "Workspace", "ServiceLifecycle"),
    coldLibrary(
        "Lab/Experiments", imports: "Admin", "Benchmarks", "Capacity", "ClearingModel", "CommandSupport", "Faults",
        "Files", "Reports", "Runner", "Scenarios", "SuanpanClient", "Supervisor", "Text", "Verdicts", "Workload",
        "Workspace", "ServiceLifecycle"),
    coldLibrary(
        "Lab/Console", imports: "Admin", "ClearingModel", "ClientCore", "CommandSupport", "Configuration", "Directory",
        "Embedded", "Faults", "Files", "GatewayModel", "Growth", "HTTP", "Reports", "Scenarios", "Settlement",
        "SuanpanClient", "Supervisor", "Text", "Wire", "Workload", "Workspace", "NIOCore", "NIOHTTP1", "NIOPosix"),

    // The program.
    coldLibrary(
        "CLI/Commands", imports: "Admin", "Audit", "Backup", "Benchmarks", "Capacity", "Cards", "ClearingModel",
        "ClientCore", "Codes", "CommandSupport", "Configuration", "Console", "Directory", "Embedded", "Experiments",
        "FX", "Faults", "Files", "GatewayModel", "GatewayProcess", "Growth", "HTTP", "ISO20022", "Meters", "Node",
        "Oversight", "Products", "Reports", "Runner", "SQL", "Scenarios", "Service", "Settlement", "SimulatedBanks",
        "SuanpanClient", "Supervisor", "TLS", "TestAccounts", "Text", "Verdicts", "Wire", "Workload", "Workspace",
        "ArgumentParser", "Logging", "NIOCore", "NIOHTTP1", "ServiceLifecycle", "UnixSignals"),
    program("CLI/suanpan", imports: "Commands"),

    example("Bank"),
    example("Payer"),
]

/// The tests, and the helpers that they share. Tests that run thousands of random histories are optimised.
let tests: [Target] = [
    testKit("TestKit", imports: "ClearingModel"),
    testKit("LogTestKit", imports: "ClearingModel", "FileFormats", "Ledger", "LogStore", "Raft", "Wire"),
    testKit(
        "EngineTestKit", imports: "ClearingModel", "Engine", "Growth", "Ledger", "LogStore", "LogTestKit", "TestKit",
        "Wire"),
    testKit("ToolTestKit", imports: "ClearingModel"),

    test(
        "AuditTests", imports: "Audit", "Backup", "ClearingModel", "Codes", "Digests", "Engine", "EngineTestKit",
        "FileFormats", "GatewayModel", "GatewayStore", "Growth", "ISO20022", "Ledger", "LogStore", "LogTestKit",
        "Raft", "TestKit", "Text", "Wire"),
    test("CardsTests", imports: "Cards", "ClearingModel", "SQL", "Wire", "NIOCore"),
    test("ClearingModelTests", imports: "ClearingModel"),
    test("ClientTests", imports: "ClearingModel", "ClientCore", "TestKit", "Wire"),
    test(
        "ClusterTests", imports: "COpenSSL", "ClearingModel", "Codes", "CommandSupport", "Engine", "Meters",
        "Node", "SuanpanClient", "TLS", "TestKit", "Text", "ToolTestKit", "Wire", "NIOCore", "Yams"),
    test("CodesTests", imports: "ClearingModel", "Codes", "TestKit", "Text"),
    test(
        "CommandsTests", imports: "Admin", "Capacity", "ClearingModel", "ClientCore", "CommandSupport", "Commands",
        "Settlement", "SuanpanClient", "Text", "Workload", "Workspace", "ArgumentParser"),
    test(
        "ConsoleTests", imports: "Admin", "ClearingModel", "ClientCore", "CommandSupport", "Configuration", "Console",
        "Embedded", "Faults", "GatewayModel", "HTTP", "Reports", "Settlement", "SuanpanClient", "Supervisor", "TestKit",
        "ToolTestKit", "Wire", "Workload", "Workspace", "NIOCore"),
    test("EmbeddedTests", imports: "Embedded"),
    test(
        "EngineTests", imports: "Backup", "ClearingModel", "ClientCore", "Engine", "EngineTestKit", "FileFormats",
        "Growth", "Ledger", "LogStore", "LogTestKit", "Meters", "Raft", "TestKit", "Wire"),
    test(
        "ExperimentsTests", imports: "Admin", "Audit", "Benchmarks", "Capacity", "ClearingModel", "CommandSupport",
        "Configuration", "Experiments", "Faults", "Files", "Reports", "Runner", "Scenarios", "Settlement",
        "SuanpanClient", "Supervisor", "TestKit", "Text", "ToolTestKit", "Verdicts", "Wire", "Workload", "Workspace",
        "ServiceLifecycleTestKit"),
    test(
        "FXTests", imports: "ClearingModel", "ClientCore", "FX", "GatewayStore", "Ledger", "SQL", "TestKit", "Text",
        "Wire"),
    test("GatewayModelTests", imports: "ClearingModel", "Codes", "Digests", "GatewayModel", "Text"),
    test(
        "GatewayStoreTests", imports: "ClearingModel", "ClientCore", "Digests", "GatewayStore", "SQL", "TestKit", "Wire"
    ),
    test(
        "GatewayTests", imports: "Audit", "ClearingModel", "Digests", "EngineTestKit", "Faults", "Gateway",
        "GatewayModel", "GatewayStore", "Growth", "HTTP", "LogTestKit", "SQL", "SuanpanClient", "TLS", "TestKit",
        "ToolTestKit", "Wire", "Logging", "NIOCore",
        "NIOHTTP1", "NIOPosix"),
    test("GrowthTests", imports: "ClearingModel", "Growth", "Wire"),
    test("HTTPTests", imports: "ClearingModel", "HTTP", "TLS", "NIOCore", "NIOHTTP1", "NIOPosix"),
    test("ISO20022Tests", imports: "ClearingModel", "ISO20022"),
    test("LedgerTests", imports: "ClearingModel", "Ledger", "TestKit", "Wire"),
    test(
        "LogStoreTests", isOptimised: true, imports: "ClearingModel", "FileFormats", "Ledger", "LogStore", "LogTestKit",
        "Raft", "TestKit", "Wire"),
    test(
        "MonitoringTests", imports: "Admin", "Cards", "Embedded", "Engine", "Gateway", "Meters", "Node", "Oversight",
        "Text", "Yams"),
    test(
        "NodeTests", imports: "ClearingModel", "Engine", "FileFormats", "HTTP", "LogStore", "Meters", "Node", "Service",
        "TLS", "TestKit", "Text", "Wire", "Logging", "NIOCore", "NIOHTTP1", "NIOPosix"),
    test(
        "OperationsTests", imports: "Admin", "ClearingModel", "CommandSupport", "Configuration", "Digests", "Directory",
        "Faults", "FileFormats", "Files", "Supervisor", "TLS", "Text", "ToolTestKit", "Wire", "Workspace"),
    test(
        "OversightTests", imports: "ArchiveRows", "ClearingModel", "ClientCore", "CommandSupport", "Oversight",
        "Settlement", "TestKit", "Text", "ToolTestKit", "Wire"),
    test("ProductsTests", imports: "ClearingModel", "Codes", "Products"),
    test("RaftTests", isOptimised: true, resources: [.copy("Scripts")], imports: "ClearingModel", "Raft", "Wire"),
    test("SanitizerTests", isOptimised: true),
    test("ScenariosTests", imports: "ClearingModel", "Configuration", "Faults", "Scenarios", "Text"),
    test(
        "SettlementTests", imports: "ClearingModel", "ClientCore", "ISO20022", "Ledger", "Settlement", "TestKit",
        "Text", "ToolTestKit", "Wire"),
    test(
        "SimulationTests", imports: "ClearingModel", "ClientCore", "Engine", "EngineTestKit", "FileFormats", "Ledger",
        "LogStore", "LogTestKit", "Raft", "Simulation", "TestKit", "Wire"),
    test("SourceTreeTests"),
    test("TLSTests", imports: "COpenSSL", "ClearingModel", "TLS", "Wire", "NIOCore", "NIOEmbedded", "NIOPosix"),
    test("TextTests", imports: "ClearingModel", "TestKit", "Text"),
    test("WireTests", imports: "CChecksum", "ClearingModel", "Wire"),
    test(
        "WorkloadTests", imports: "ClearingModel", "ClientCore", "CommandSupport", "Faults", "SimulatedBanks",
        "SuanpanClient",
        "TLS", "TestKit", "Text", "ToolTestKit", "Wire", "Workload", "Workspace", "Histogram", "NIOCore",
        "NIOEmbedded", "NIOPosix"),
]

// MARK: - The package

/// SwiftPM links all tests into one program. With SUANPAN_TESTS=Ledger,Wire that program has only these test targets.
let selectedTests = Context.environment["SUANPAN_TESTS"]?.split(separator: ",").map { module("\($0)Tests") }

let package = Package(
    name: "suanpan",
    products: [
        .library(name: "SuanpanClient", targets: ["SuanpanClient"]),
        .executable(name: "suanpan", targets: ["suanpan", "CSuanpanCommit"]),
        .executable(name: "simulator", targets: ["SuanpanSimulator"]),
        .executable(name: "microbench", targets: ["SuanpanMicrobench"]),
        .executable(name: "example-bank", targets: ["SuanpanExampleBank"]),
        .executable(name: "example-payer", targets: ["SuanpanExamplePayer"]),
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
    targets: sources + tests.filter { !$0.isTest || selectedTests?.contains($0.name) ?? true }
)

// SwiftPM caches this manifest until its text or the environment changes. So it must not ask git itself.
if let commit = Context.environment["SUANPAN_COMMIT"] {
    for target in package.targets where target.name == module("CCommit") {
        target.cSettings = [.define("SUANPAN_COMMIT", to: "\"\(commit)\"")]
    }
}

// The audit reads properties of classes for every record, and Swift's checks of exclusive access at run time took a
// quarter of its time. It runs on one thread. Its debug builds keep the checks.
for target in package.targets where target.name == module("Audit") {
    target.swiftSettings?.append(.unsafeFlags(["-enforce-exclusivity=unchecked"], .when(configuration: .release)))
}

// libFuzzer brings its own `main`, so no other build can link this program.
if Context.environment["SUANPAN_BUILD"] == "fuzz" {
    package.targets.append(
        .executableTarget(
            name: module("Fuzzer"), dependencies: ["EngineTestKit", "GatewayModel", "Settlement"].map(dependency),
            path: "Tests/Fuzzer", exclude: ["Seeds"], swiftSettings: [.unsafeFlags(["-parse-as-library"])]))
}

// The annotations call ThreadSanitizer, so no other build can link them.
if Context.environment["SUANPAN_BUILD"] == "tsan" { linkIntoTests("CMutexAnnotations") }

// This is a plain `swift test`, without our runner.
if Context.environment["SUANPAN_BUILD"] == nil { linkIntoTests("CPlainTestRun") }

@MainActor func linkIntoTests(_ folder: String) {
    package.targets.append(.target(name: module(folder), path: "Tests/\(folder)", publicHeadersPath: "."))
    for target in package.targets where target.isTest { target.dependencies.append(dependency(folder)) }
}

// SwiftPM rebuilds a target only if a direct dependency has changed. So each target also depends on what its
// dependencies use. Otherwise an incremental build could link two layouts of one type, and corrupt memory.
for target in package.targets where target.type != .system {
    var seen: Set<String> = []
    target.dependencies = dependencies(of: target, seen: &seen)
    // Libraries know only the declaration of the embedded files. Programs and tests link their bytes.
    if target.type != .regular, seen.contains(module("CEmbedded")) {
        target.dependencies.append(dependency("CEmbeddedFiles"))
    }
}

@MainActor func dependencies(of target: Target, seen: inout Set<String>) -> [Target.Dependency] {
    target.dependencies.flatMap { dependency -> [Target.Dependency] in
        switch dependency {
        case .targetItem(let name, _), .byNameItem(let name, _):
            guard seen.insert(name).inserted else { return [] }
            guard let used = package.targets.first(where: { $0.name == name }) else { return [dependency] }
            return [dependency] + dependencies(of: used, seen: &seen)
        case .productItem(let name, _, _, _): return seen.insert(name).inserted ? [dependency] : []
        @unknown default: return [dependency]
        }
    }
}

// MARK: - Names and settings

/// The module of a folder. Module names must be unique among all packages of a program, so ours have a prefix:
/// `Ledger` is `SuanpanLedger`, and `COpenSSL` is `CSuanpanOpenSSL`.
func module(_ path: String) -> String {
    let folder = String(path.split(separator: "/").last!)
    if folder.lowercased().hasPrefix("suanpan") { return folder }
    if folder.hasPrefix("C"), folder.prefix(2).allSatisfy(\.isUppercase) { return "CSuanpan\(folder.dropFirst())" }
    return "Suanpan\(folder.prefix(1).uppercased())\(folder.dropFirst())"
}

func dependency(_ name: String) -> Target.Dependency {
    let packages = [
        "ArgumentParser": "swift-argument-parser", "AsyncAlgorithms": "swift-async-algorithms",
        "DequeModule": "swift-collections", "HeapModule": "swift-collections", "Histogram": "hdrhistogram-swift",
        "Logging": "swift-log",
        "Mustache": "swift-mustache", "NIOCore": "swift-nio", "NIOEmbedded": "swift-nio", "NIOHTTP1": "swift-nio",
        "NIOPosix": "swift-nio", "ServiceLifecycle": "swift-service-lifecycle", "Subprocess": "swift-subprocess",
        "ServiceLifecycleTestKit": "swift-service-lifecycle",
        "SystemPackage": "swift-system", "UnixSignals": "swift-service-lifecycle", "Yams": "Yams",
    ]
    return packages[name].map { .product(name: name, package: $0) } ?? .target(name: module(name))
}

/// Warnings are no errors here, because a newer compiler or library brings new ones. CI fails on them, with
/// scripts/check/check-warnings.py.
func settings(isOptimised: Bool) -> [SwiftSetting] {
    isOptimised ? [] : [.unsafeFlags(["-Onone", "-no-emit-module-separately-wmo"], .when(configuration: .release))]
}

func library(_ path: String, imports: String...) -> Target {
    .target(
        name: module(path), dependencies: imports.map(dependency), path: "Sources/\(path)",
        swiftSettings: settings(isOptimised: true))
}

/// scripts/build/swift.sh sets the variable. A plain `swift build --configuration release` optimises everything.
func coldLibrary(_ path: String, imports: String...) -> Target {
    .target(
        name: module(path), dependencies: imports.map(dependency), path: "Sources/\(path)",
        swiftSettings: settings(isOptimised: Context.environment["SUANPAN_BUILD"] != "quick"))
}

func program(_ path: String, imports: String...) -> Target {
    .executableTarget(
        name: module(path), dependencies: imports.map(dependency), path: "Sources/\(path)",
        swiftSettings: settings(isOptimised: true), linkerSettings: staticRuntime())
}

/// In a shared library, Swift's runtime looks up the thread's storage for every check of exclusive access. SwiftPM's
/// own option for a static runtime would compile everything again for the tests, which need the shared one.
func staticRuntime() -> [LinkerSetting] {
    guard Context.environment["SUANPAN_STATIC_RUNTIME"] != nil else { return [] }
    let libraries: [String] = [
        "CoreFoundation", "_FoundationICU", "_FoundationCShims", "_FoundationCollections", "swiftSynchronization",
    ]
    return [.unsafeFlags(["-static-stdlib", "-use-ld=lld"])] + libraries.map { .linkedLibrary($0) }
}

func cLibrary(_ path: String, headers: String = "include", exclude: [String] = []) -> Target {
    .target(name: module(path), path: "Sources/\(path)", exclude: exclude, publicHeadersPath: headers)
}

func systemLibrary(_ path: String, pkgConfig: String? = nil, apt: String? = nil) -> Target {
    .systemLibrary(
        name: module(path), path: "Sources/\(path)", pkgConfig: pkgConfig, providers: apt.map { [.apt([$0])] })
}

/// An example sees only what a program in another package sees.
func example(_ folder: String) -> Target {
    .executableTarget(
        name: module("Example\(folder)"), dependencies: ["SuanpanClient"], path: "docs/examples/\(folder)",
        packageAccess: false, swiftSettings: settings(isOptimised: true))
}

func testKit(_ folder: String, imports: String...) -> Target {
    .target(
        name: module(folder), dependencies: imports.map(dependency), path: "Tests/\(folder)",
        swiftSettings: settings(isOptimised: true))
}

func test(_ folder: String, isOptimised: Bool = false, resources: [Resource] = [], imports: String...) -> Target {
    .testTarget(
        name: module(folder), dependencies: imports.map(dependency), path: "Tests/\(folder)", resources: resources,
        swiftSettings: settings(isOptimised: isOptimised),
        linkerSettings: [.unsafeFlags(["-Xlinker", "-L\(Context.packageDirectory)/Tests/MissingLibraries"])])
}
