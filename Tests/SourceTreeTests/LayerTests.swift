import Foundation
import Testing

/// Package.swift shows the design: each target declares exactly what it imports, and imports point only down.
struct LayerTests {
    /// The folders of `Sources` from the bottom up, and the tests above them.
    private static let layers = [
        "Core", "Support", "Network", "Client", "Clearing", "Services", "Operations", "Verification", "Lab", "CLI",
        "Tests",
    ]
    private static let toolchain = [
        // It comes with Yams, which has no product for it.
        "CYaml",
        "Dispatch", "Foundation", "FoundationEssentials", "Glibc", "Synchronization", "Testing",
    ]

    private struct Target {
        let layer: String
        let name: String
        let declared: Set<String>

        var folder: String { layer == "Tests" ? "Tests/\(name)" : "Sources/\(layer)/\(name)" }
    }

    /// In the order of the manifest. Its text is read, because SwiftPM gets the indirect dependencies too.
    private let targets: [Target]

    init() throws {
        let manifest = try String(contentsOfFile: "\(SourceFile.repository)/Package.swift", encoding: .utf8)
        targets = manifest.captures(#"(?s)\n    (?:\w*[lL]ibrary|program|test|testKit)\((.*?)\),(?=\n)"#).map { call in
            let path = call.captures(#""(.+?)""#)[0].components(separatedBy: "/")
            let imports = call.components(separatedBy: "imports:").dropFirst().joined().captures(#""(\w+)""#)
            return Target(layer: path.count == 2 ? path[0] : "Tests", name: path.last!, declared: Set(imports))
        }
    }

    @Test func everyFolderIsATarget() throws {
        func folders(in folder: String) throws -> [String] {
            try FileManager.default.contentsOfDirectory(atPath: "\(SourceFile.repository)/\(folder)")
                .filter { !$0.contains(".") }.map { "\(folder)/\($0)" }
        }
        let all = try folders(in: "Sources").flatMap(folders) + folders(in: "Tests")
        let difference = Set(all).symmetricDifference(targets.map(\.folder))
        #expect(
            difference.subtracting([
                "Tests/CMutexAnnotations", "Tests/CPlainTestRun", "Tests/Compatibility", "Tests/Consumer",
                "Tests/Fixtures", "Tests/Fuzzer", "Tests/Golden", "Tests/Harness", "Tests/Judges",
                "Tests/MissingLibraries", "Tests/Mutations", "Tests/NextVersion", "Tests/Plans", "Tests/System",
            ]) == [])
    }

    @Test func importsEqualDeclarations() throws {
        for target in targets {
            let files = try SourceFile.all(in: target.folder)
            let imported = Set(files.flatMap(\.imports).map(\.target)).subtracting(Self.toolchain)
            #expect(imported.subtracting(target.declared) == [], "add these to \(target.name) in Package.swift")
            #expect(target.declared.subtracting(imported) == [], "remove these from \(target.name) in Package.swift")
        }
    }

    @Test func importsPointOnlyDown() throws {
        let ranks = try targets.map { try #require(Self.layers.firstIndex(of: $0.layer)) }
        #expect(ranks == ranks.sorted(), "Package.swift must list the layers from the bottom up")
        for (position, target) in targets.enumerated() {
            let above = targets[position...].map(\.name)
            #expect(target.declared.intersection(above) == [], "\(target.name) imports from above")
        }
    }

    /// Each of these dependencies would make an edit compile far more.
    @Test(arguments: [
        ("LedgerTests", "LogStore"), ("ClientTests", "Ledger"), ("Workspace", "Ledger"), ("Admin", "Faults"),
        ("Gateway", "Ledger"),
        ("GatewayModel", "NIOCore"), ("ISO20022", "NIOCore"), ("SimulatedBanks", "Workspace"), ("Cards", "FX"),
        ("Commands", "CEmbeddedFiles"), ("Faults", "Yams"), ("Verdicts", "Supervisor"),
    ])
    func noIndirectDependency(of name: String, on other: String) throws {
        var needed = try #require(targets.first { $0.name == name }).declared
        for target in targets.reversed() where needed.contains(target.name) { needed.formUnion(target.declared) }
        #expect(!needed.contains(other))
    }
}
