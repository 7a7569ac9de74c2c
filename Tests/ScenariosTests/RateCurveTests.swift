import Foundation
import SuanpanScenarios
import Testing

struct RateCurveTests {
    private func scenario(load: String) throws -> Scenario {
        try ScenarioFile.read("version: 1\nname: a\nload: \(load)\n", file: "a.yaml")
    }

    @Test(arguments: ["0", "5000", "70%", "2.5:1s,3", "2000:30s,0:500ms,150%:120s,8000", "1000:10s,0"])
    func aCurveIsWrittenAsItIsRead(text: String) throws {
        let curve = try RateCurve(reading: text)
        #expect(curve.description == text)
        #expect(try JSONDecoder().decode(RateCurve.self, from: JSONEncoder().encode(curve)) == curve)
        let read = try scenario(load: "{rate: \"\(text)\", for: 1s}")
        #expect(try read.load.rate == curve && ScenarioFile.read(read.yaml, file: "a.yaml") == read)
    }

    @Test(arguments: [
        ("1,500", "as in 1500, or steps"), ("1,500:10s", "step 1, '1', has no time"), ("10:1s,2,000", "step 2"),
        ("1 500", "no rate"), ("", "no rate"), ("10:1s,,20", "no rate"), ("10:1s,", "no rate"), ("-5", "range"),
        ("nan", "range"), ("1001%", "range"), ("10:", "time"), ("10:5x", "time"), ("10:0s", "time"),
        ("10:5s:3", "time"), ("0:5s,10", "pause"), ("0:5s", "pause"), ("1:2000h,1:2000h", "115 days"),
    ])
    func aMistakeSaysWhatIsWrong(text: String, says: String) {
        let error = #expect(throws: RateCurve.Mistake.self) { try RateCurve(reading: text) }
        #expect(error?.description.contains(says) == true)
    }

    @Test(arguments: [
        ("{rate: 1,500, for: 1s}", "without a comma"), ("{rate: 1000:5s,2000:5s}", "in quotes"),
        ("{largest-debtor: 0.6, for: 1s}", "as in 60%"),
    ])
    func aScenarioSaysHowToWriteItsLoad(load: String, says: String) {
        let error = #expect(throws: (any Error).self) { try scenario(load: load) }
        #expect("\(error as Any)".contains(says))
    }

    @Test(arguments: [
        ("\"10:5s,20:7s\"", 12.0), ("\"10:5s,20:7s\", for: 3s", 12), ("\"10:5s,20:7s\", for: 30s", 30),
        ("\"10:5s,20\", for: 6s", 6), ("\"10:5s,20\"", 10), ("10:4s", 4),
    ])
    func aLoadSendsEveryStep(rate: String, seconds: Double) throws {
        #expect(try scenario(load: "{rate: \(rate)}").load.length == seconds)
    }

    @Test func aDayHasAStepForEachMinute() throws {
        let lines = (1...1_440).map { "    \($0):1m" }.joined(separator: ",\n")
        let curve = try #require(try scenario(load: "\n  rate: >\n\(lines)").load.rate)
        #expect(curve.steps.count == 1_440 && curve.timed[1_000] == (1_001, 60_000..<60_060))
        #expect(curve.summary == "1 to 1,440 TPS")
    }
}
