import SuanpanClearingModel
import Testing

@Suite("What a certificate proves")
struct AuthorityTests {
    @Test("the holder may instruct for those that it names, and for nobody else", arguments: [UInt32(0), 1, 2, 1_500])
    func participants(count: UInt32) {
        let named = (0..<count).map { ParticipantID(3 * $0 + 2) }
        let authority = Authority(roles: named.reversed().map { .participant($0) })
        #expect(authority.participants == named)
        for id in 1...3 * count + 1 { #expect(authority.mayInstruct(ParticipantID(id)) == (id % 3 == 2)) }
    }
}
