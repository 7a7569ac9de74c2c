import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Checkpoints between an authorisation request and its response")
struct ReservationCheckpointTests {
    /// `damage` restores a ledger for each byte of the state. With the usual options, nearly all bytes are ceilings.
    private let driver = ReservationTests.driver(ceilings: 4)
    /// Institution 6 debits bank 1. All of them count under one daily cap of 600.
    private let requests = (UInt64(1)...4).map {
        payment(1, 2, 100, sequence: $0, instructing: 6).withAuthorisation(timeout: 30)
    }

    /// A replica that starts from a state and memtables.
    private func restored(_ state: Slab, _ parts: [Slab]) throws -> ShardDriver {
        let replica = ShardDriver(try driver.ledger.restored(from: CheckpointContent(state: state, index: parts)))
        replica.index = driver.index
        return replica
    }

    @Test("a restored replica knows what is reserved and who is offline, and continues like the original")
    func continuesAfterRestore() throws {
        for request in requests { driver.decide(request, at: noon) }
        let unanswered = payment(3, 2, 100, sequence: 1).withAuthorisation()
        driver.decide(unanswered, at: noon)
        #expect(driver.decide(unanswered.expiring, at: later(1_500)).outcome == .debtorTimeout)

        let content = driver.ledger.encodeCheckpoint()
        let replica = try restored(content.state, content.index)
        #expect(replica.ledger.encodeState() == content.state)
        #expect(replica.ledger.reservationCount == 4 && replica.money(1) == [600, 400])

        let records = [
            requests[0].accepting, requests[1].rejecting(.accountBlocked), .queryOrVoid(requests[2].id),
            requests[3].expiring, payment(3, 2, 100, sequence: 2).withAuthorisation(),
            // With it, the daily cap is used up to the last cent.
            payment(1, 2, 400, sequence: 5, instructing: 6).withAuthorisation(),
            payment(1, 2, 1, sequence: 6, instructing: 6).withAuthorisation(),
        ]
        let outcomes: [Outcome?] = [
            .accepted, .accountBlocked, .voided, .reserved, .debtorOffline, .reserved, .permissionLimitExceeded,
        ]
        for one in [driver, replica] {
            let decisions = one.entry(at: later(2_000)) { builder in for record in records { builder.append(record) } }
            #expect(decisions.map(\.outcome) == outcomes)
            #expect(one.decide(requests[3].expiring, at: later(3_001)).outcome == .debtorTimeout)
        }
        #expect(replica.decisions == driver.decisions && replica.ledger.runningHash == driver.ledger.runningHash)
        #expect(replica.ledger.stateHash == driver.ledger.stateHash)
    }

    @Test("a restored replica has the reserved slots, and the final slots that have replaced others")
    func slots() throws {
        for request in requests { driver.decide(request, at: noon) }
        driver.decide([requests[0].accepting, requests[1].rejecting(.debitDeclined)])
        let before = requests.map { driver.lookup($0.id) }
        try driver.restart()
        #expect(requests.map { driver.lookup($0.id) } == before)
        #expect(before.map { $0?.outcome } == [.accepted, .debitDeclined, .reserved, .reserved])
    }

    @Test("damaged reservations are refused, and none is trapped on")
    func damage() throws {
        driver.decide(requests[0], at: noon)
        let content = driver.ledger.encodeCheckpoint()
        let state = Array(content.state.bytes)
        let place = try #require(state.firstRange(of: requests[0].withBytes { Array($0) })?.lowerBound)
        func isRefused(_ offset: Int, _ byte: UInt8) -> Bool {
            var bytes = state
            bytes[place + offset] = byte
            return (try? restored(Slab(bytes), content.index)) == nil
        }
        // Before the record are the number of reservations (32), ordinal (64), deadline (64), and whose cap counted it.
        #expect(isRefused(-18, 0xFF), "too many reservations")
        #expect(isRefused(-1, 3), "an unknown code")
        #expect(isRefused(-1, 1), "a permission for the debtor, which does not exist")
        #expect(isRefused(3, 0x7F), "an unknown debtor")
        #expect(isRefused(47, 0), "a reservation without an authoriser")
        for offset in -21..<state.count - place {
            for byte in [0, 1, 0xFF] as [UInt8] { _ = isRefused(offset, byte) }
        }
    }
}
