import SuanpanClearingModel
import Testing

struct ParticipantSetTests {
    @Test(arguments: [8, 3_000, 1 << 32] as [UInt64])
    func itAgreesWithAList(bound: UInt64) {
        var random = SeededRandom(seed: bound)
        var set: ParticipantSet = []
        var list: [ParticipantID] = []
        for _ in 0..<600 {
            let id = ParticipantID(UInt32(random.below(bound)))
            #expect(set.position(of: id) == list.firstIndex(of: id))
            if !list.contains(id) { list.append(id) }
            #expect(set.insert(id) == list.firstIndex(of: id))
        }
        #expect(set.members == list && list.map(set.position) == Array(list.indices))
    }

    @Test func nobodyIsNoMember() {
        #expect(!ParticipantSet([]).contains(.none) && !ParticipantSet([ParticipantID(1)]).contains(.none))
    }
}
