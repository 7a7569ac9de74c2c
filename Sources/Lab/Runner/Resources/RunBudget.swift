import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanScenarios
import SuanpanText

/// What a chaos run needs of disks and memory, and whether it fits. docs/reference/measurements.md compares the
/// estimate with real runs.
package struct RunBudget: Sendable {
    /// A file system that the run writes to.
    package struct Disk: Sendable {
        /// A directory on it; `nil` = it is on the machine of its only node.
        package var directory: String?
        package var nodes: [NodeID]
        package var hasJournals: Bool
        package var free: Double
        /// Whether its files take memory, as those of tmpfs do.
        package var isInMemory = false

        package init(directory: String?, nodes: [NodeID], hasJournals: Bool, free: Double) {
            self.directory = directory
            self.nodes = nodes
            self.hasJournals = hasJournals
            self.free = free
        }

        var name: String { directory ?? nodes.named }
    }

    /// The seconds of load that are planned for the recovery after the last fault.
    static let recovery = 15.0
    /// The bytes that are set aside for the last lines of the journal, and for the report.
    static let spare = 32e6
    /// The bytes of a payment in the journal of the load, and in that of the subscribers. The second journal is binary
    /// until the books are closed, and then gets its text in addition.
    private static let journalLine = 205.0
    private static let notifications = (binary: 70.0, text: 235.0)
    /// The bytes of a payment in a log, if it needs no authorisation.
    private static let transfer = 130.0
    /// The bytes of memory that the checks need for each payment. A quarter of them is taken during the load.
    static let checkMemory = 45.0
    /// The most that the command needs beside that.
    static let ownMemory = 250e6

    package var scenario: Scenario
    /// The TPS that the cluster serves; `nil` = not measured.
    package var capacity: Double?
    package var shards, replicas: Int
    /// The first one has the journals.
    package var disks: [Disk]
    package var freeMemory: Double
    /// The bytes that the nodes leave free on a disk, and those of a segment of their logs.
    package var layout = (reserveBytes: Limits.diskReserveBytes, segmentBytes: Limits.segmentBytes)
    /// The runs of a series, and whether each keeps its files.
    package var series = (count: 1, keeps: false)

    package init(_ scenario: Scenario, shards: Int, replicas: Int, disks: [Disk], freeMemory: Double) {
        self.scenario = scenario
        self.shards = shards
        self.replicas = replicas
        self.disks = disks
        self.freeMemory = freeMemory
    }

    // MARK: - Before the run

    /// Returns a sentence with what the run needs.
    ///
    /// - Throws: an error with a rate and a duration that fit, if the run does not.
    package func require() throws(Failure) -> String {
        let needs = needs(rate: rate, length: length(at: rate))
        let subject = series.count == 1 ? "this run needs" : "these \(series.count.grouped) runs need"
        guard let lack = needs.first(where: { $0.size > $0.free }) else {
            let largest = disks.indices.filter { disks[$0].directory == nil }.map { needs[$0].size }.max()
            let here = disks.indices.filter { disks[$0].directory != nil }.map { needs[$0].size }.reduce(0, +)
            let elsewhere = largest.map { ", and \($0.bytes) of disk on each node" } ?? ""
            return "\(subject) about \(here.bytes) of disk and \(needs[disks.count].size.bytes) of memory\(elsewhere)"
        }
        func largest(below value: Double, least: Double, where isGood: (Double) -> Bool) -> Int? {
            sequence(first: value) { Double(($0 * 0.98).roughRate) }.prefix { $0 >= least }.first(where: isGood)
                .map { Int($0) }
        }
        // With --rate, no trial measures the capacity.
        var unmeasured = self
        unmeasured.capacity = nil
        let lower = largest(below: rate, least: 10) { unmeasured.fits(rate: $0, length: length(at: $0)) }
        let shorter = largest(below: length(at: rate), least: 10) { fits(rate: rate, length: $0) }.map {
            scenario.seed == nil ? "if the load and its faults end after \($0) s" : "with --for \($0)s"
        }
        let isCurve = scenario.load.rate?.steps.count ?? 1 > 1
        let slower = lower.map { isCurve ? "with \(Int(Double($0) / rate * 100))% of each rate" : "with --rate \($0)" }
        let remedies = [slower, shorter].compactMap { $0 }.joined(separator: ", or ")
        throw .configuration(
            "\(subject) about \(lack.size.bytes) of \(lack.what), but only \(lack.free.bytes) are free\n"
                + (remedies.isEmpty
                    ? "a lower rate or a shorter load alone is not enough: make room, or use fewer nodes"
                    : "it fits \(remedies)"))
    }

    /// What is free varies a little, and a run that follows the advice must not be refused.
    private func fits(rate: Double, length: Double) -> Bool {
        needs(rate: rate, length: length).allSatisfy { $0.size <= 0.97 * $0.free }
    }

    /// The highest rate of the load, in TPS.
    private var rate: Double { scenario.load.rate?.highest ?? capacity ?? 0 }

    /// The seconds that the scenario asks for.
    private func length(at rate: Double) -> Double {
        let counted = Double(scenario.load.payments ?? 0) / max(min(rate, capacity ?? rate), 1)
        return max(scenario.load.length ?? 0, scenario.plannedEnd, counted)
    }

    /// The needs of each disk, and then that of the memory.
    ///
    /// - Parameter rate: the highest one. The other steps of the load keep their proportions.
    private func needs(rate: Double, length: Double) -> [(what: String, size: Double, free: Double)] {
        // A fault that follows another one also waits for its nodes to catch up.
        let isChained = scenario.steps.contains { if case .after = $0.begins { true } else { false } }
        let faults = min(length, scenario.plannedEnd) * (isChained ? 1.25 : 1)
        var load = scenario.load
        let (curve, factor) = self.rate > 0 && load.rate != nil ? (load.rate!, rate / self.rate) : (1, rate)
        load.rate = curve
        let seconds = max(length, faults) + (scenario.traps?.seconds ?? 0) + Self.recovery
        // The nodes write a little even without a load.
        var steps = load.plan(seconds: seconds).steps.map { (rate: max(factor * $0.rate!, 1), seconds: $0.seconds) }
        // Stored payments come in large batches, so their writes have little padding.
        if let stored = load.stored { steps.append((1e5, Double(stored) / 1e5)) }
        func sum(_ perSecond: (Double) -> Double) -> Double { steps.reduce(0) { $0 + perSecond($1.rate) * $1.seconds } }

        let isOwn = scenario.cluster != nil
        let payments = sum(served)
        let written = disks.map { disk -> Double in
            let segments = Double(isOwn ? 2 * layout.segmentBytes * disk.nodes.count : 0)
            let logs = segments + Double(disk.nodes.count) * sum(logBytes)
            let journals = disk.hasJournals ? sum(journalBytes) : 0
            return logs * Double(series.keeps || !isOwn ? series.count : 1)
                + journals * Double(series.keeps ? series.count : 1)
        }
        let inMemory = zip(disks, written).filter(\.0.isInMemory).map(\.1).reduce(0, +)
        return zip(disks, written).map { ("disk for \($0.name)", $1 + reserve(on: $0), $0.free) }
            + [("memory", memory(for: payments) + inMemory, freeMemory)]
    }

    // MARK: - During the run

    /// For how many more seconds of load a disk has room, beside what the checks will write.
    ///
    /// - Parameters:
    ///   - payments: those of the load so far.
    ///   - missed: the seconds for which each node still has to fetch the log.
    package func secondsLeft(on disk: Disk, payments: UInt64, missed: [NodeID: Double]) -> Double {
        let all = Double(payments) + Double(scenario.load.stored ?? 0)
        let text = disk.hasJournals && hasNotifications ? all * Self.notifications.text : 0
        let owed = text + disk.nodes.compactMap { missed[$0] }.reduce(0, +) * logBytes(at: rate)
        let perSecond = Double(disk.nodes.count) * logBytes(at: rate) + (disk.hasJournals ? journalBytes(at: rate) : 0)
        // The spare bytes are taken already.
        return (disk.free + (disk.hasJournals ? Self.spare : 0) - reserve(on: disk) - owed) / max(perSecond, 1)
    }

    // MARK: - Costs

    /// The most memory that all processes on this machine take together. The first payments fill their caches.
    private func memory(for payments: Double) -> Double {
        let isOwn = scenario.cluster != nil
        let share = Double(replicas) / Double(nodeCount)
        let held = payments * share
        let newestIDs = min(40 * held, 60e6 * Double(shards) * share)
        let ofNode = (isOwn ? 25e6 + min(300 * held, 45e6) : 0) + newestIDs + StorageCost.filter * held
        let ofNodes = ofNode * Double(disks.filter { $0.directory != nil }.flatMap(\.nodes).count)
        let ofChecks = Self.checkMemory * payments
        // A cluster of the run's own has stopped when the audit begins.
        return min(70e6 + 500 * payments, Self.ownMemory)
            + (isOwn ? max(ofNodes + ofChecks / 4, ofChecks) : ofNodes + ofChecks)
    }

    private var nodeCount: Int { max(disks.flatMap(\.nodes).count, 1) }
    private var hasNotifications: Bool { scenario.cluster != nil && scenario.subscribers?.areReading == true }

    private func served(at rate: Double) -> Double {
        min(rate, capacity ?? rate) + Double(scenario.gateways?.rate ?? 0)
    }

    /// What must stay free on a disk. Each node takes its next segment in one piece.
    private func reserve(on disk: Disk) -> Double {
        let ofNodes = disk.nodes.isEmpty ? 0 : layout.reserveBytes + disk.nodes.count * layout.segmentBytes
        return Double(ofNodes) + (disk.hasJournals ? 2 * Self.spare : 0)
    }

    /// The bytes per second that one node keeps.
    private func logBytes(at rate: Double) -> Double {
        let held = served(at: rate) * Double(replicas) / Double(nodeCount)
        let log = scenario.banks == nil ? StorageCost.Log(perPayment: Self.transfer) : StorageCost.Log()
        return log.bytes(at: held) + held * StorageCost.Index.byFormat.diskBytes
    }

    private func journalBytes(at rate: Double) -> Double {
        let notified = hasNotifications ? Self.notifications.binary + Self.notifications.text : 0
        return rate * Self.journalLine + served(at: rate) * notified
    }
}
