import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire

/// Everything that a load notes about each payment, from its sending to its end. Times are nanoseconds from the start.
///
/// It is one value, so that a loop over many payments borrows it once. Swift checks each access to a class's variable.
struct LoadTally {
    var statistics: LoadStatistics
    /// Stays empty unless a request has many payments.
    var lanes: LoadLanes
    /// Stays empty unless `banksAuthorise`.
    var openPayments = OpenPayments()
    /// The number of payments that were sent and have no outcome yet.
    private(set) var outstanding = 0
    /// The wall clock at the start.
    var origin: WallTime = .zero

    private let banksAuthorise: Bool
    private let journal: LineFile?
    private let kept: KeptJournal?
    private var journalFormat = JournalFormat()
    /// The lines that `journal` has not got yet.
    private var journalLines = WireWriter()

    init(
        _ statistics: LoadStatistics, _ lanes: LoadLanes, banksAuthorise: Bool, journal: LineFile?, kept: KeptJournal?
    ) {
        self.statistics = statistics
        self.lanes = lanes
        self.banksAuthorise = banksAuthorise
        self.journal = journal
        self.kept = kept
    }

    /// Counts a payment that was due at `intended`. Returns how many payments are `outstanding`.
    @inline(__always)
    mutating func offered(_ intended: UInt64, _ elapsed: UInt64) -> Int {
        statistics.counts.offered += 1
        if elapsed - intended > LoadConfiguration.lateNanoseconds { statistics.counts.late += 1 }
        return outstanding
    }

    /// Counts whether an offered payment was sent. If the load has subscribed, notes it: its outcome may come that way.
    @inline(__always)
    mutating func count(_ payment: Instruction, isSent: Bool, to shard: Int, _ intended: UInt64, _ elapsed: UInt64) {
        guard isSent else {
            statistics.counts.notSent += 1
            return statistics.service.notSent(to: shard, intended: intended, at: elapsed)
        }
        let isMeasured = statistics.measures(intended)
        if isMeasured { statistics.counts.sent += 1 }
        outstanding += 1
        if banksAuthorise {
            let bank = payment.authoriser
            if bank != nil, isMeasured { statistics.counts.withAuthorisation += 1 }
            let isBankTouched = openPayments.add(
                payment.id, intended: intended, sent: elapsed, authoriser: bank,
                isBankTouched: statistics.service.excuses.touches(bank))
            if isBankTouched { return }
        }
        statistics.service.outages.offered(to: shard, at: elapsed)
    }

    /// Counts the payments of a batch, of which the first `taken` were sent.
    mutating func count(_ batch: LoadLanes.Batch, taken: Int, to shard: Int, _ elapsed: UInt64) {
        for (position, intended) in batch.intended.enumerated() {
            count(batch.instructions[position], isSent: position < taken, to: shard, intended, elapsed)
        }
    }

    /// Counts the end of a payment, and writes it to the journal.
    mutating func ended(
        _ id: TransactionID, _ result: RecordResult, _ shard: ShardID, _ payment: OpenPayment, _ elapsed: UInt64
    ) {
        outstanding -= 1
        let times: PaymentTimes = PaymentTimes(payment, result, origin: origin, ended: elapsed)
        statistics.ended(id, payment, result, times, shard: Int(shard.rawValue), elapsed: elapsed)
        if let kept {
            kept.append(id, result, times)
        } else if journal != nil {
            journalFormat.append(id, result, shard: shard, times: times, to: &journalLines)
            if journalLines.count >= LineFile.chunkBytes { flushJournal() }
        }
    }

    /// Passes the collected lines to the journal.
    mutating func flushJournal() { journal?.append(&journalLines) }
}
