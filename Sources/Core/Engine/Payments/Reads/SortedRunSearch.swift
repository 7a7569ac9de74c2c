import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore

/// What one request knows of the runs. The request is looked up from the beginning after every wait for the disk, and
/// then searches only the runs that are new since. So it does not matter what the ledger has done meanwhile.
struct SortedRunSearch {
    /// Filters that a request probes when it arrives, and that all waiting requests probe in a tick. They take about
    /// 5 ms. A full request of ids stays below this, but not one of refunds that name the oldest day.
    fileprivate static let probes = 32 * Limits.maximumRecords

    let shard: ClearingShard
    /// Reads a page of every run in question, so that the time reveals nothing.
    var isBlind = false
    /// The horizon of the last look-up for facts.
    var horizon: Ordinal?
    /// Whether a run that may have one of the keys is missing or damaged.
    fileprivate(set) var isUnreadable = false
    /// The keys for which a run is missing or damaged.
    fileprivate(set) var unreadable: Set<IndexKey> = []
    /// The keys that need a read. The results of a look-up count only if there are none.
    fileprivate var wanted: [(kind: SortedRunKind, key: IndexKey, ordinals: Range<Ordinal>)] = []
    /// The runs below this ordinal were searched, and have these of the request's keys.
    fileprivate var searchedBelow = Ordinal.zero
    private var probesLeft = probes
    fileprivate var found: [Key: IndexItem] = [:]

    fileprivate struct Key: Hashable {
        var kind: SortedRunKind
        var key: IndexKey
    }

    init(_ shard: ClearingShard, isBlind: Bool = false) {
        self.shard = shard
        self.isBlind = isBlind
    }

    var needsDisk: Bool { !wanted.isEmpty }

    fileprivate mutating func cannotRead(_ key: IndexKey) {
        isUnreadable = true
        unreadable.insert(key)
    }

    /// Whether a look-up asks for one of the unreadable keys.
    func fails(_ lookUp: (SortedRunFinder) -> Void) -> Bool {
        var hasFailed = false
        lookUp { _, key, _ in
            hasFailed = hasFailed || unreadable.contains(key)
            return nil
        }
        return hasFailed
    }

    /// Returns what the sorted runs are known to have for a key, and notes if that needs the disk. See
    /// `SortedRunFinder`.
    mutating func find(_ kind: SortedRunKind, _ key: IndexKey, in ordinals: Range<Ordinal>) -> IndexItem? {
        if searchedBelow < ordinals.upperBound {
            let rest = max(ordinals.lowerBound, searchedBelow)..<ordinals.upperBound
            let runs = shard.runs(kind)
            probesLeft -= runs.filters(from: rest.lowerBound)
            switch probesLeft < 0 ? .needsRead : runs.probe(key, in: rest, isBlind: isBlind) {
            case .absent: break
            case .needsRead: wanted.append((kind, key, rest))
            case .unknown: cannotRead(key)
            }
        }
        return found.isEmpty ? nil : found[Key(kind: kind, key: key)]
    }
}

/// Reads the pages that searches need. The accounts take turns, key by key. So a client that sends only old ids delays
/// the others by a few reads.
final class PageReads: NodePart {
    private final class Job {
        var search: SortedRunSearch
        let request: PendingRequest
        let completion: (SortedRunSearch) -> Void
        var reading = 0

        init(_ search: SortedRunSearch, _ request: PendingRequest, completion: @escaping (SortedRunSearch) -> Void) {
            self.search = search
            self.request = request
            self.completion = completion
            search.shard.searches += 1
        }

        deinit { search.shard.searches -= 1 }
    }

    private var waiting = FairQueue<Account?, Job>()
    /// Pages that are being read. One key may need a page of each run, so this may exceed `Limits.pageReads`.
    private(set) var count = 0
    private var isStarting = false
    private var probesLeft = SortedRunSearch.probes

    let context: NodeContext
    private let links: Links

    init(_ context: NodeContext, _ links: Links) {
        self.context = context
        self.links = links
    }

    func tick() {
        probesLeft = SortedRunSearch.probes
        if !waiting.isEmpty { startReads() }
    }

    /// Reads what the search needs, and then calls `completion`, perhaps at once.
    func read(
        _ search: SortedRunSearch, for request: PendingRequest,
        completion: @escaping (SortedRunSearch) -> Void
    ) {
        let job = Job(search, request, completion: completion)
        job.search.searchedBelow = search.shard.ledger.border
        waiting.join(job, of: request.account)
        startReads()
    }

    private func startReads() {
        guard !isStarting else { return }
        isStarting = true
        defer { isStarting = false }
        while count < Limits.pageReads, probesLeft > 0, let job = waiting.next() {
            // Nobody would get the reply.
            if links.connections[job.request.reply.connection] == nil { job.search.isUnreadable = true }
            guard let (kind, key, ordinals) = job.search.wanted.popLast(), !job.search.isUnreadable else {
                job.search.wanted = []
                if job.reading == 0 { job.completion(job.search) }
                continue
            }
            if job.search.needsDisk { waiting.join(job, of: job.request.account) }
            job.reading += 1
            probesLeft -= job.search.shard.runs(kind).filters(from: ordinals.lowerBound)
            var pages = 0
            pages = job.search.shard.runs(kind).find(key, in: ordinals, isBlind: job.search.isBlind) {
                [unowned self] finding in
                switch finding {
                case .item(let item?): job.search.found[SortedRunSearch.Key(kind: kind, key: key)] = item
                case .item(nil): break
                case .unreadable: job.search.cannotRead(key)
                }
                count -= pages
                job.reading -= 1
                if job.reading == 0, !job.search.needsDisk { job.completion(job.search) }
                startReads()
            }
            count += pages
            context.metrics.pageReads += UInt64(pages)
        }
    }
}
