import SuanpanConfiguration
import Testing

struct YAMLSizeTests {
    private func problem(_ text: String) -> String? {
        #expect(throws: ConfigurationError.self) { try YAMLValue.parse(text, file: "a.yaml") }?.problem
    }

    @Test func aliasesCountWithAllThatTheyStandFor() throws {
        let levels = (1...30).map { "a\($0): &a\($0) [*a\($0 - 1), *a\($0 - 1), *a\($0 - 1)]\n" }
        #expect(problem("a0: &a0 [x]\n" + levels.joined() + "*a30 : 1\n")?.hasSuffix("over 300000 values") == true)
        #expect(try YAMLValue.parse("a0: &a0 [x]\n" + levels[0], file: "a.yaml")?.keys?.count == 2)
    }

    @Test func aLongTextCountsInEachAlias() {
        let text =
            "a: &a \(String(repeating: "x", count: 100_000))\n? [\(String(repeating: "*a, ", count: 1_000))]\n: 1"
        #expect(problem(text)?.hasSuffix("over 300000 values") == true)
    }

    @Test func nestingIsLimited() throws {
        #expect(problem(String(repeating: "[", count: 100_000))?.contains("nesting") == true)
        #expect(try YAMLValue.parse(String(repeating: "- ", count: 990) + "a", file: "a.yaml")?.items?.count == 1)
    }

    @Test func aCityHasOneSpelling() throws {
        let text = """
            version: 1
            shards: 1
            replicas: 3
            nodes:
              - {id: 1, city: Beijing, dataCentre: A}
              - {id: 2, city: beijing, dataCentre: a}
              - {id: 3, city: Shanghai, dataCentre: B}
            latency: [{between: [BEIJING, shanghai], milliseconds: 5}]
            """
        let nodes = try TopologyFile.plan(text: text, file: "t.yaml").nodes
        #expect(nodes.map { "\($0.city) \($0.dataCentre)" } == ["Beijing A", "Beijing A", "Shanghai B"])
    }
}
