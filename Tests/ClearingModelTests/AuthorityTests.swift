import SuanpanClearingModel
import Testing

@Suite("What a certificate proves")
struct AuthorityTests {
    @Test("a cluster's id has 32 digits in a URI, whatever zeros its halves begin with")
    func clusterText() {
        let halves: [UInt64] = [0, .max] + (0..<64).map { 1 << $0 }
        for high in halves {
            for low in halves {
                let digits = String(UInt128(high) << 64 | UInt128(low), radix: 16)
                let padded = String(repeating: "0", count: 32 - digits.count) + digits
                #expect(ClusterID(high: high, low: low).description == padded)
            }
        }
    }

    @Test("the holder may instruct for those that it names, and for nobody else", arguments: [UInt32(0), 1, 2, 1_500])
    func participants(count: UInt32) {
        let named = (0..<count).map { ParticipantID(3 * $0 + 2) }
        let authority = Authority(roles: named.reversed().map { .participant($0) })
        #expect(authority.participants == named)
        for id in 1...3 * count + 1 { #expect(authority.mayInstruct(ParticipantID(id)) == (id % 3 == 2)) }
    }
}
