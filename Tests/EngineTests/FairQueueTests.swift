import SuanpanEngine
import Testing

@Suite("A fair line")
struct FairQueueTests {
    @Test("serves the accounts round-robin, and forgets what nobody needs any more")
    func roundRobin() {
        var line = FairQueue<String, Int>()
        for item in 1...5 { line.join(item, of: "many") }
        line.join(9, of: "one")
        let served = [line.next(where: { $0 > 3 }), line.next(), line.next(), line.next()]
        #expect(served == [4, 9, 5, nil])
        #expect(line.isEmpty)
    }
}
