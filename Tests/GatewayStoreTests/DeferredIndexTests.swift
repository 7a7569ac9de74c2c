import SuanpanClearingModel
import SuanpanSQL
import SuanpanTestKit
import Testing

struct DeferredIndexTests {
    private struct Process {
        let file: SQLite
        let index: DeferredIndex

        init(_ path: String) throws {
            let settings = ["PRAGMA journal_mode = WAL", "PRAGMA synchronous = OFF"]
            file = try SQLite(path: path, setUp: settings + DeferredIndex.tables("keys"))
            index = DeferredIndex("keys", in: file, logLength: 150)
        }

        func find(_ key: UInt64, tags: ClosedRange<Int64> = 0...9) throws -> Set<[Int64]> {
            var found: Set<[Int64]> = []
            try file.transaction {
                try index.reader().forEach(of: .init(key &* 0x9E37_79B9_7F4A_7C15, 1), tags: tags) {
                    found.insert([$0, $1])
                    return true
                }
            }
            return found
        }
    }

    private struct Crash: Error {}

    /// Three processes add and remove entries, crash in transactions, and sweep each other's logs.
    @Test(arguments: 1...5 as ClosedRange<UInt64>)
    func agreesWithADictionary(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let folder = TemporaryDirectory()
        var processes = try (0..<3).map { _ in try Process("\(folder.path)/index") }
        var model: [UInt64: Set<[Int64]>] = [:]
        for _ in 0..<1_500 {
            let at = Int.random(in: 0..<3, using: &random)
            var next = model
            let entries = (0..<Int.random(in: 1...6, using: &random)).map { _ in
                let key = UInt64.random(in: 0..<200, using: &random)
                let pair = [Int64.random(in: 0...2, using: &random), .random(in: 0...2, using: &random)]
                let entry = DeferredIndex.Entry(.init(key &* 0x9E37_79B9_7F4A_7C15, 1), tag: pair[0], value: pair[1])
                return next[key, default: []].insert(pair).inserted
                    ? entry : next[key]!.remove(pair).map { _ in entry.removal }!
            }
            let crashes = Int.random(in: 0..<20, using: &random) == 0
            do {
                try processes[at].file.immediateTransaction {
                    try processes[at].index.add(entries)
                    if Int.random(in: 0..<100, using: &random) == 0 { _ = try processes[at].index.sweepSome() }
                    if crashes { throw Crash() }
                }
                model = next
            } catch is Crash {
                processes[at] = try Process("\(folder.path)/index")
            }
            let key = UInt64.random(in: 0..<200, using: &random)
            #expect(try processes.randomElement(using: &random)!.find(key).isSuperset(of: model[key] ?? []))
        }
        let logged = try processes[0].file.run("SELECT sum(length(entries)) / 32 FROM keys_log")[0][0].integer
        #expect(logged < 200, "sweeps keep up")
        for _ in 1...2 { while try processes[0].file.immediateTransaction(processes[0].index.sweepSome) {} }
        for key in UInt64(0)..<200 {
            #expect(try processes[1].find(key) == model[key] ?? [])
            #expect(try processes[2].find(key, tags: 1...1) == model[key]?.filter { $0[0] == 1 } ?? [])
        }
        withExtendedLifetime(folder) {}
    }
}
