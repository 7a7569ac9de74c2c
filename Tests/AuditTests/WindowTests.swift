import SuanpanAudit
import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanText
import SuanpanWire
import Testing

/// Windows that close and are settled, and money at the central bank.
struct WindowTests {
    /// A cluster that has worked through some windows. One shard after the other hears late of a cut-off.
    private func world(seed: UInt64, rounds: Int = 60) -> AuditedCluster {
        let cluster = AuditedCluster(seed: seed, participants: 40, rounds: 0)
        work(cluster, rounds: rounds)
        return cluster
    }

    private func work(_ cluster: AuditedCluster, rounds: Int) {
        for turn in 1...rounds {
            if turn % 4 == 0 { cluster.cutOff() }
            if turn % 3 == 0 { cluster.settleWindow() }
            cluster.deaf = turn % 8 < 3 ? [1 + turn / 8 % 3] : []
            cluster.round(records: 12, withCash: true)
        }
        cluster.deaf = []
    }

    @Test(arguments: UInt64(1)...6)
    func windowsCloseAndSettleAsInTheLedger(seed: UInt64) throws {
        let cluster = world(seed: seed)
        for shard in 1...3 { cluster.checkpointEverywhere(shard, on: [0]) }
        let report = cluster.expect(.valid)
        #expect(report.checkpointsCompared == 3 && report.imbalance == 0)
        #expect(report.payments == UInt64(cluster.accepted))
        #expect(WindowState(open: report.openWindow, settled: report.settledWindow) == cluster.directoryLedger.windows)
        #expect(report.settledWindow > WindowID(3))
        #expect(cluster.isClosed(report.closedWindow) && !cluster.isClosed(report.closedWindow.next))
        let cash = try #require(report.cash.first)
        #expect(report.cash.count == 1 && cash.currency == Population.currency && cash.before == 0)
        #expect(cash.deposited > 0 && cash.withdrawn > 0 && cash.collected > 0)
    }

    @Test(arguments: UInt64(1)...3)
    func theStateHasTheWindowsOfTheReplay(seed: UInt64) throws {
        let cluster = world(seed: seed, rounds: 34)
        let (replay, logs) = try cluster.replayed()
        #expect(replay.problem == nil && replay.imbalance() == nil)
        #expect(replay.windows(of: .directory) == cluster.directoryLedger.windows)
        for shard in 1...cluster.shardCount {
            let (id, ledger) = (ShardID(UInt16(shard)), cluster.ledger(shard))
            let state = ledger.encodeState()
            let difference = withExtendedLifetime(state) { replay.fault(inState: state.bytes, of: id) }
            #expect(difference == nil)
            #expect(replay.windows(of: id) == ledger.windowState)
            #expect(replay.settledThrough(of: id) == ledger.settledThrough)
            #expect(replay.report(of: id, window: ledger.closedThrough) != nil)
            #expect(replay.report(of: id, window: ledger.closedThrough.next) == nil)
            for window in (1...ledger.closedThrough.rawValue).map({ WindowID($0) }) {
                let (mine, theirs) = (replay.report(of: id, window: window), ledger.report(of: window))
                #expect(mine?.hash == theirs?.hash && mine?.rows.map(\.due) == theirs?.rows.map(\.due))
            }
        }
        // The replay reads the payloads again.
        withExtendedLifetime(logs) {}
    }

    /// The states from which the shards are replayed are of different moments.
    @Test func aReplayThatStartsInALaterWindow() throws {
        let cluster = world(seed: 7)
        cluster.expire()
        cluster.journal = []
        work(cluster, rounds: 20)
        let report = cluster.expect(.valid)
        #expect(report.imbalance == 0 && report.closedWindow > WindowID(10))
        let cash = try #require(report.cash.first)
        #expect(cash.before != 0)
    }

    @Test func theReportNamesTheWindows() {
        let cluster = AuditedCluster(seed: 8, rounds: 5)
        for _ in 0..<3 {
            cluster.cutOff()
            cluster.rest()
            cluster.round()
        }
        cluster.settleWindow()
        cluster.settleWindow()
        cluster.cutOff()
        let report = cluster.expect(.valid)
        for text in ["1–2 ", " settled", " closed", " closing"] {
            #expect(report.text.contains(text), "'\(text)' in \(report.text)")
        }
        for field in [#""openWindow":5,"#, #""closedWindow":3,"#, #""settledWindow":2,"#, #""verdict":"valid""#] {
            #expect(JSON.text(report).contains(field))
        }
        #expect((try? JSON.decode(from: JSON.bytes(report))) == report)
    }
}

/// What must not happen to windows, done on purpose: the audit finds it.
struct InvalidWindowTests {
    private let cluster = AuditedCluster(seed: 9, rounds: 10)

    private func expectInvalid(_ text: String, sourceLocation: SourceLocation = #_sourceLocation) {
        let report = cluster.expect(.invalid, sourceLocation: sourceLocation)
        #expect(
            report.problems.contains { $0.contains(text) }, "'\(text)' in \(report.text)",
            sourceLocation: sourceLocation)
    }

    private func closeFirstWindow() {
        cluster.cutOff()
        cluster.rest()
        #expect(cluster.isClosed(WindowID(1)))
    }

    /// A replica has the right running hash. But one sum in a report has changed.
    @Test func aReportThatDiffers() throws {
        closeFirstWindow()
        var content = cluster.ledger(2).encodeCheckpoint()
        let changed = try #require(cluster.ledger(2).report(of: WindowID(1))?.rows.first)
        var row = WireWriter()
        changed.encode(into: &row)
        var bytes = Array(content.state.bytes)
        let place = try #require(bytes.firstRange(of: row.bytes))
        bytes[place.lowerBound + 8] ^= 1
        content.state = Slab(bytes)
        cluster.settle()
        cluster.nodes[0].checkpoint(
            ShardID(2), index: cluster.indexes[2], term: cluster.term, content, membership: cluster.membership)
        expectInvalid("its report of window 1 is not that of the replay")
    }

    @Test func aSettlementWithAnotherDigest() {
        closeFirstWindow()
        let digest = cluster.digest(of: WindowID(1))
        cluster.order(.settled(WindowID(1), digest: digest ^ 1))
        cluster.round()
        expectInvalid(
            "window 1 was settled with digest \(digest ^ 1), but the reports of all shards have digest \(digest)")
    }

    @Test func aCreditInAClosedWindow() {
        closeFirstWindow()
        let creditor = cluster.people.last { cluster.topology.slots.home(of: $0.id) == ShardID(1) }!
        let late = cluster.forgedBatch(
            from: 2, to: 1, completeThrough: WindowID(1),
            [CreditLine(participant: creditor.id, amount: 5, count: 1)])
        cluster.forge(1) { $0.add(late) }
        expectInvalid("the stream of credits from shard 2 halts: batch \(late.number) for window 1")
    }

    /// The last credits of the first window are larger than the debits.
    @Test func positionsThatDoNotSumToZero() throws {
        cluster.rest()
        let payments = cluster.records(2, 30)
        cluster.commit(2) { for payment in payments { $0.append(payment) } }
        cluster.cutOff()
        for shard in 1...3 { cluster.commit(shard, flush: true) { _ in } }
        let real = try #require(cluster.ledger(2).unconfirmedBatches(to: ShardID(1)).last)
        let other = try #require(cluster.ledger(3).unconfirmedBatches(to: ShardID(1)).last)
        #expect(real.lineCount > 0 && real.completeThrough == WindowID(1) && other.completeThrough == WindowID(1))
        for shard in 2...3 { cluster.commit(shard) { cluster.addCredits(shard, &$0) } }
        cluster.forge(1) { $0.add(cluster.enlarged(real)) }
        cluster.forge(1) { $0.add(other) }
        expectInvalid("its net positions sum to CNY 10.00, not to 0")
    }

    @Test func aWindowThatTheDirectoryHasNotOpened() {
        cluster.forge(2, windows: WindowState(open: WindowID(3), settled: .zero)) { _ in true }
        expectInvalid("window 3 is open and window 0 settled, but the directory has only decided 1 and 0")
    }

    @Test func aWindowThatIsSettledBeforeItIsClosed() {
        cluster.cutOff()
        cluster.order(.settled(WindowID(1), digest: 1))
        cluster.round()
        expectInvalid("window 1 is settled, but this shard has closed only window 0")
    }
}
