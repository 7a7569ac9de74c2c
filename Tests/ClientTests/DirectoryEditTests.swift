import SuanpanClearingModel
import SuanpanClientCore
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("An edit of the directory")
struct DirectoryEditTests {
    private let accepted = DirectoryChangeReply(version: .zero)

    private func conflict(_ position: Int, _ present: DirectoryChange?) -> DirectoryChangeReply {
        DirectoryChangeReply(version: .zero, failures: [.init(change: position, error: .conflict, present: present)])
    }

    /// Gives each bank the cap 5, and keeps its status.
    private func capped(_ position: Int, _ present: DirectoryChange?) -> DirectoryChange {
        guard case .participant(var one) = present else { return .participant(bank(UInt32(position), netDebitCap: 5)) }
        one.netDebitCap = 5
        return .participant(one)
    }

    private func edit(banks: Int) -> DirectoryEdit {
        DirectoryEdit(
            (0..<banks).map { ConditionalChange(from: .participant(bank(UInt32($0))), to: capped($0, nil)) })
    }

    @Test("makes a change again from the present item, and sends only that request again")
    func remake() {
        var edit = edit(banks: 1_500)
        #expect(edit.request?.changes.count == 1_000)
        #expect(edit.heard(accepted, remake: capped) == nil)
        let suspended = DirectoryChange.participant(bank(1_002, status: .suspended))
        #expect(edit.heard(conflict(2, suspended), remake: capped) == nil)
        let both = ConditionalChange(from: suspended, to: .participant(bank(1_002, netDebitCap: 5, status: .suspended)))
        #expect(edit.applied == 1_000 && edit.request?.changes.count == 500 && edit.request?.changes[2] == both)
        #expect(edit.heard(accepted, remake: capped) == nil)
        #expect(edit.request == nil && edit.applied == 1_500 && edit.effects[1_002] == both)
    }

    @Test("trusts no conflict that shows the wanted value, and still reports the change")
    func alreadyThere() {
        var edit = edit(banks: 1)
        let first = edit.effects
        let present = DirectoryChange.participant(bank(0, netDebitCap: 5, status: .suspended))
        #expect(edit.heard(conflict(0, present), remake: capped) == nil)
        #expect(edit.request?.changes == [ConditionalChange(from: present, to: present)] && edit.effects == first)
    }

    @Test("gives up after so many conflicts of one request, but not of several")
    func boundedTries() {
        var edit = edit(banks: 2_000)
        for _ in 1..<DirectoryEdit.mostTries { #expect(edit.heard(conflict(7, nil), remake: capped) == nil) }
        #expect(edit.heard(accepted, remake: capped) == nil)
        for _ in 1..<DirectoryEdit.mostTries { #expect(edit.heard(conflict(7, nil), remake: capped) == nil) }
        #expect(edit.heard(conflict(7, nil), remake: capped) == .init(change: 1_007, error: .conflict))
        #expect(edit.applied == 1_000)
    }

    @Test("ends at an invalid change")
    func invalid() {
        var edit = edit(banks: 3)
        let reply = DirectoryChangeReply(version: .zero, failures: [.init(change: 1, error: .immutableField)])
        #expect(edit.heard(reply, remake: capped) == reply.failures[0] && edit.applied == 0)
    }

    @Test("fits each request into an entry, also after its items have grown")
    func growth() throws {
        func profile(_ position: Int, name: String) -> DirectoryChange {
            .profile(ParticipantProfile(participant: ParticipantID(UInt32(position)), name: name))
        }
        var edit = DirectoryEdit((0..<1_000).map { ConditionalChange(from: nil, to: profile($0, name: "A")) })
        let long = String(repeating: "行", count: Limits.profileName)
        let all = (0..<1_000).flatMap { conflict($0, profile($0, name: long)).failures }
        #expect(edit.heard(DirectoryChangeReply(version: .zero, failures: all)) { $1! } == nil)
        while let request = edit.request {
            var writer = WireWriter()
            request.command.encode(into: &writer)
            #expect(writer.count <= Limits.maximumSectionBytes - 8)
            #expect(edit.heard(accepted, remake: capped) == nil)
        }
        #expect(edit.applied == 1_000)
    }

    @Test("keeps a participant and its profile in one request")
    func wholeRows() {
        let rows = (1...600).flatMap { number -> [DirectoryChange] in
            [.participant(bank(number)), .profile(ParticipantProfile(participant: ParticipantID(number), name: "A"))]
        }
        let edit = DirectoryEdit(([.participant(bank(999))] + rows).map { ConditionalChange(from: nil, to: $0) })
        #expect(edit.request?.changes.count == 999)
    }

    @Test("sends an acquirer's merchants one by one")
    func ownMerchants() {
        let edit = DirectoryEdit((1...3).map { ConditionalChange(from: nil, to: .ownMerchant(merchant($0))) })
        #expect(edit.request?.senders == .participant(ParticipantID(1)))
    }
}
