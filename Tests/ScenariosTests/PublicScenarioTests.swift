import Foundation
import SuanpanScenarios
import Testing

/// The files in cluster/scenarios.
struct PublicScenarioTests {
    private static let folder = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent().appendingPathComponent("cluster/scenarios")

    private func scenarios() throws -> [(file: String, text: String)] {
        try FileManager.default.contentsOfDirectory(atPath: Self.folder.path).filter { $0.hasSuffix(".yaml") }.sorted()
            .map { file in
                (file, try String(contentsOf: Self.folder.appendingPathComponent(file), encoding: .utf8))
            }
    }

    @Test func allFilesAreReadAndWritten() throws {
        let files = try scenarios()
        #expect(files.count >= 15)
        for (file, text) in files {
            let scenario = try ScenarioFile.read(text, file: file)
            #expect("\(scenario.name).yaml" == file)
            #expect(!scenario.about.isEmpty && (!scenario.steps.isEmpty || scenario.highestPercent > 100), "\(file)")
            #expect(try ScenarioFile.read(scenario.yaml, file: file) == scenario)
        }
    }

    /// Two cores sustain three to six nodes and 10,000 payments per second with authorisation, and also failovers.
    @Test func allScenariosFitASmallMachine() throws {
        for (file, text) in try scenarios() {
            let scenario = try ScenarioFile.read(text, file: file)
            let cluster = try #require(scenario.cluster, "\(file)")
            #expect((3...6).contains(cluster.nodes), "\(file)")
            #expect(scenario.load.rate?.highest ?? .infinity <= 10_000, "\(file)")
            #expect(!file.contains("at-peak") || scenario.highestPercent >= 70, "\(file)")
            #expect(scenario.plannedEnd <= 35, "\(file)")
        }
    }
}

extension Scenario {
    fileprivate var highestPercent: Double { load.rate?.steps.filter(\.isPercentage).map(\.rate).max() ?? 0 }
}
