import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("The conditions of a change of the directory")
struct ConditionTests {
    private let driver = DirectoryDriver()

    init() { driver.apply([[.participant(bank(1)), .participant(bank(2))]]) }

    /// The positions of the changes whose conditions fail.
    private func conflicts(_ changes: (read: DirectoryChange?, new: DirectoryChange)...) -> [Int] {
        driver.ledger.conflicts(in: changes.map { ConditionalChange(from: $0.read, to: $0.new) }).map(\.change)
    }

    /// One item of each kind. Different numbers give different values of the same items.
    private static func items(_ number: UInt16) -> [DirectoryChange] {
        let owner = ParticipantID(1)
        return [
            .participant(bank(3, netDebitCap: UInt64(number))),
            .permission(Permission(instructing: owner, debtors: .one(ParticipantID(2)), maximumAmount: UInt64(number))),
            .permission(Permission(instructing: owner, debtors: .every(.bank), maximumAmount: UInt64(number))),
            .merchant(merchant(5_001, name: "Shop \(number)")),
            .profile(ParticipantProfile(participant: owner, name: "Bank \(number)")),
            .calendar(CalendarOverrides(openedThrough: BusinessDay(number == 1 ? 0 : number))),
        ]
    }

    @Test("hold if the item is what was read, or has its new value", arguments: 0..<6)
    func eachKind(position: Int) {
        let (present, other, third) = (Self.items(1)[position], Self.items(2)[position], Self.items(3)[position])
        #expect(driver.apply([[present]])[0].failures == [])
        #expect(conflicts((present, other)) == [])
        #expect(conflicts((other, present)) == [])
        #expect(conflicts((nil, other)) == [0])
        let failures = driver.ledger.conflicts(in: [ConditionalChange(from: other, to: third)])
        #expect(failures == [.init(change: 0, error: .conflict, present: present)])
    }

    @Test("of a new item hold if none exists, and a lost item is a conflict", arguments: 0..<5)
    func absentItem(position: Int) {
        let (one, other) = (Self.items(1)[position], Self.items(2)[position])
        #expect(conflicts((nil, one)) == [])
        let failures = driver.ledger.conflicts(in: [ConditionalChange(from: one, to: other)])
        #expect(failures == [.init(change: 0, error: .conflict, present: nil)])
    }

    @Test("are judged for each item")
    func eachItem() {
        let (one, two) = (DirectoryChange.participant(bank(1)), DirectoryChange.participant(bank(2)))
        let old = DirectoryChange.participant(bank(2, netDebitCap: 7))
        let lower = DirectoryChange.participant(bank(1, netDebitCap: 5))
        #expect(conflicts((one, lower), (old, two)) == [])
        #expect(conflicts((one, lower), (old, .participant(bank(2, netDebitCap: 8)))) == [1])
    }

    @Test("keep a free id from whoever comes second, even with the same participant")
    func takenID() {
        let added = DirectoryChange.participant(bank(3))
        let profile = DirectoryChange.profile(ParticipantProfile(participant: ParticipantID(3), name: "Mine"))
        driver.apply([[added]])
        #expect(conflicts((nil, added), (nil, profile)) == [0])
        // Now the request looks like its own repetition.
        driver.apply([[profile]])
        #expect(conflicts((nil, added), (nil, profile)) == [])
    }

    @Test("tell two spellings of a Unicode text apart")
    func spellings() {
        let composed = DirectoryChange.merchant(merchant(1, name: "Caf\u{E9}"))
        let decomposed = DirectoryChange.merchant(merchant(1, name: "Cafe\u{301}"))
        driver.apply([[composed]])
        #expect(!ConditionalChange(from: composed, to: decomposed).changesNothing)
        #expect(conflicts((decomposed, .merchant(merchant(1)))) == [0])
    }

    @Test("ignore a default and a stand-in, which the change cannot undo")
    func flags() {
        driver.apply([[.defaulted(ParticipantID(1), true), .standIn(ParticipantID(1), true)]])
        #expect(conflicts((.participant(bank(1)), .participant(bank(1, netDebitCap: 5)))) == [])
    }
}

@Suite("The pages of a list of the directory")
struct DirectoryListTests {
    @Test("have each item once, also if items are added before the cursor", arguments: 1...4)
    func additionsBetweenPages(size: Int) {
        let driver = DirectoryDriver()
        let indirect = Participant(id: ParticipantID(4_095 << 20 | 100), kind: .indirect, currency: 156, netDebitCap: 0)
        let participants = (100...103).map { bank($0) } + [indirect]
        func permissions(of instructing: ParticipantID) -> [DirectoryChange] {
            let debtors: [Permission.Debtors] = [.one(ParticipantID(103)), .one(indirect.id), .every(.bank)]
            return (debtors + [.every(.indirect)]).map {
                .permission(Permission(instructing: instructing, debtors: $0, maximumAmount: 1))
            }
        }
        let expected: [DirectoryListRequest.Subject: [DirectoryChange]] = [
            .participants: participants.map { .participant($0) },
            .permissions: permissions(of: ParticipantID(100)) + permissions(of: ParticipantID(101)),
        ]
        #expect(driver.apply([expected[.participants]! + expected[.permissions]!])[0].failures == [])
        var listed: [DirectoryListRequest.Subject: [DirectoryChange]] = [:]
        var requests = expected.keys.map { DirectoryListRequest($0, maximumItems: size) }
        for added in UInt32(1)...20 {
            requests = requests.compactMap { request in
                let page = driver.ledger.list(request)
                listed[request.subject, default: []] += page.items
                return page.next == 0 ? nil : .init(request.subject, cursor: page.next, maximumItems: size)
            }
            driver.apply([[.participant(bank(added))] + permissions(of: ParticipantID(added))])
        }
        #expect(listed == expected)
    }
}
