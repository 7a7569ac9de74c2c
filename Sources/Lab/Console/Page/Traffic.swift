import SuanpanAdmin
import SuanpanClearingModel
import SuanpanReports
import SuanpanText
import SuanpanWorkload

/// What the nodes have counted lately: the outcomes of all payments, and what each node uses.
struct Traffic: Sendable {
    /// The rates of payments, and what is said of banks, cover so many seconds.
    static let seconds = 30.0
    private static let mostReasons = 5

    /// The last metrics of each node, with their time in seconds of the monotonic clock.
    private var last: [NodeID: (time: Double, meters: NodeMeters)] = [:]
    /// The resource use of each node that has responded to both the last poll and an earlier one.
    private var uses: [NodeID: (cores: Double, residentBytes: Double, bytesPerSecond: Double)] = [:]
    private var polls: [Poll] = []
    /// The seconds that loads have reported. Only a sender knows what was offered.
    private var offers: [(time: Double, second: LoadInterval)] = []

    /// What has happened between two polls.
    private struct Poll {
        let time: Double
        /// 0 if the nodes that have responded cannot be compared with an earlier poll.
        var seconds = 0.0
        var decisions: [Outcome: Double] = [:]
        var failed: [Availability.Cause: Double] = [:]
        /// The share of the time in which each shard could decide. A replica that was cut off knows less than the
        /// others, so the highest share counts. A shard is missing if none of its nodes has responded.
        var available: [ShardID: Double] = [:]
        /// The state of the gateways at the end of the poll.
        let gateways: [ClusterStatus.Gateway]

        mutating func add(_ now: NodeMeters, since old: NodeMeters) {
            decisions.merge(now.decisions.growth(since: old.decisions), uniquingKeysWith: +)
            failed.merge(now.failed.growth(since: old.failed), uniquingKeysWith: +)
            for (shard, seconds) in now.shardSeconds {
                let before = old.shardSeconds[shard] ?? (0, 0)
                let up = max(seconds.available - before.available, 0)
                let down = seconds.unavailable - before.unavailable
                if up > 0 { available[shard] = max(available[shard] ?? 0, up / (up + max(down, 0))) }
            }
        }
    }

    mutating func add(_ all: [NodeID: NodeMeters], gateways: [ClusterStatus.Gateway], at time: Double) {
        last = last.filter { time - $0.value.time < Self.seconds }
        polls.removeAll { time - $0.time >= Self.seconds }
        offers.removeAll { time - $0.time >= Self.seconds }
        uses = [:]
        var poll = Poll(time: time, gateways: gateways)
        for (node, now) in all {
            guard let (then, before) = last.updateValue((time, now), forKey: node), then < time else { continue }
            // A node that has started again counts from 0.
            let old = now.cpuSeconds < before.cpuSeconds ? NodeMeters("") : before
            let cpu = now.cpuSeconds - old.cpuSeconds
            let bytes = now.writtenBytes - old.writtenBytes
            uses[node] = (cpu / (time - then), now.residentBytes, max(bytes, 0) / (time - then))
            poll.add(now, since: old)
        }
        if all.isEmpty || !uses.isEmpty { poll.seconds = time - (polls.last?.time ?? time) }
        polls.append(poll)
    }

    mutating func add(_ second: LoadInterval, at time: Double) { offers.append((time, second)) }

    private var counts: [Outcome: Double] { polls.reduce(into: [:]) { $0.merge($1.decisions, uniquingKeysWith: +) } }

    /// The uptime is the lower of two shares of the time: in which the shards could decide, and in which a gateway ran.
    private static func service(in polls: [Poll], _ status: ClusterStatus)
        -> (uptime: Double, time: Double, https: Double)?
    {
        let seconds = polls.map(\.seconds).reduce(0, +)
        guard seconds > 0 else { return nil }
        let lost = polls.flatMap { poll in status.shards.map { poll.seconds * (1 - poll.available[$0.id, default: 0]) }
        }
        let time = max(0, 1 - lost.reduce(0, +) / seconds / Double(status.shards.count))
        let https = 1 - polls.filter(\.gateways.areAllDown).map(\.seconds).reduce(0, +) / seconds
        return (min(time, https), time, https)
    }

    /// Between the last two polls, from 0 to 1; `nil` = not known.
    func lastUptime(_ status: ClusterStatus) -> Double? { Self.service(in: polls.suffix(1), status)?.uptime }

    /// Offered against served. Payments in flight count as soon as they wait for a shard that has stopped.
    private var service: [Markup] {
        let failed = polls.reduce(into: [Availability.Cause: Double]()) { $0.merge($1.failed, uniquingKeysWith: +) }
        let load: LoadInterval = LoadInterval(joining: offers.map(\.second), number: 0)
        let waiting: UInt64 = load.waitingMs == nil ? 0 : UInt64(load.inFlight)
        let offered: UInt64 = load.served + load.unserved + waiting
        guard offered > 0 else {
            let causes: String = Availability(unserved: failed.mapValues { UInt64($0) }).causes.map { "; \($0)" } ?? ""
            let decided: UInt64 = UInt64(counts.values.reduce(0, +))
            return ["\(decided.counted("payment")) decided\(causes)", "start a load to measure the availability"]
        }
        let share: Double = Double(load.served) / Double(offered)
        let stillWaiting: String? = waiting > 0 ? "\(waiting.grouped) waiting" : nil
        let causes: [String] = [stillWaiting, load.availability.causes].compactMap { $0 }
        let reasons: String = causes.isEmpty ? "" : ": \(causes.joined(separator: ", "))"
        let atBanks: UInt64 = load.blamed > 0 ? 0 : UInt64(counts.filter(\.key.blamesBank).values.reduce(0, +))
        let banks: String = atBanks == 0 ? "" : " (\(atBanks.grouped) of them failed at a stopped or slow bank)"
        return [
            "<span class='\(share < 0.999 ? "bad" : "")'>availability \(share.percentRoundedDown) for the load</span>",
            "\(load.served.grouped) of \(offered.grouped) offered payments served\(banks)\(reasons)",
        ]
    }

    func uptime(_ status: ClusterStatus) -> Gauge {
        let name = "Uptime, last 30 s"
        guard let (share, time, https) = Self.service(in: polls, status) else {
            return Gauge(name: name, value: "–", mark: nil, facts: [])
        }
        let gateways = status.gateways ?? []
        let isDown = status.health.level == .down || gateways.areAllDown
        let mark: Mark = share < 0.99 || isDown ? .bad : share < 0.999 ? .doubt : .good
        var facts: [Markup] = ["shards could decide \(time.percentRoundedDown) of the time"]
        if https < 1 { facts.append("a gateway ran \(https.percentRoundedDown) of the time") }
        if !(gateways + polls.flatMap(\.gateways)).allSatisfy(\.isRunning) {
            facts.append("payments over HTTPS may have failed")
        }
        return Gauge(name: name, value: share.percentRoundedDown, mark: mark, facts: facts + service)
    }

    var rejections: Markup {
        let counts = counts
        let all = counts.values.reduce(0, +)
        let reasons = counts.filter { $0.key != .accepted }.sorted { ($1.value, $0.key) < ($0.value, $1.key) }
        guard let most = reasons.first?.value else { return "<p class='soft'>No payment was rejected.</p>\n" }
        var shown = reasons.prefix(Self.mostReasons).map { ($0.key.words, $0.key.isoReason ?? "", $0.value) }
        let rest = reasons.dropFirst(Self.mostReasons)
        if !rest.isEmpty { shown.append((rest.count.counted("other reason"), "", rest.map(\.value).reduce(0, +))) }
        let rows = shown.map { words, code, count -> Markup in
            """
            <tr><td>\(words) <span class='soft'>\(code)</span></td>\
            <td>\(Bars([(value: min(count, most), look: .orange)], to: most).markup)</td>\
            <td class='number'>\(Readable.whole(count))</td><td class='number'>\(Self.percent(count / all))</td></tr>

            """
        }
        return .table(["reason", ""], numbers: ["payments", "of all"], rows)
    }

    func nodes(_ status: ClusterStatus) -> Markup {
        let rows = status.nodes.map { node -> Markup in
            let name: Markup = "<td>\(node.id.description) <span class='soft'>\(node.dataCentre)</span></td>"
            guard node.state == .running, let use = uses[node.id] else {
                let look = node.state == .running ? "soft" : "bad"
                return "<tr>\(name)<td class='\(look)' colspan='5'>\(node.state.rawValue)</td></tr>\n"
            }
            let figures = [
                "\(Readable.whole(100 * use.cores))%", Self.size(use.residentBytes),
                Self.size(use.bytesPerSecond) + "/s", node.freeBytes.map { Self.size(Double($0)) } ?? "",
            ]
            let cells = figures.map { text -> Markup in "<td class='number'>\(text)</td>" }
            return "<tr>\(name)<td>\(Bars([(value: min(use.cores, 1), look: .blue)], to: 1).markup)</td>\(cells)</tr>\n"
        }
        let gateways = (status.gateways ?? []).map { gateway -> Markup in
            let look = gateway.isRunning ? "soft" : "bad"
            return "<tr><td>gateway \(gateway.number)</td><td class='\(look)' colspan='5'>\(gateway.state)</td></tr>\n"
        }
        return .table(["node", ""], numbers: ["CPU", "memory", "disk writes", "disk free"], rows + gateways)
    }

    private static func percent(_ share: Double) -> String { "\(Fixed(100 * share, 1))%" }

    private static func size(_ bytes: Double) -> String {
        let (unit, name) = bytes >= 1e9 ? (1e9, "GB") : (1e6, "MB")
        return "\(Fixed(bytes / unit, bytes < 10 * unit ? 1 : 0)) \(name)"
    }
}

extension Dictionary where Value == Double {
    /// The counters that have grown, and by how much.
    fileprivate func growth(since old: Self) -> Self {
        merging(old.mapValues { -$0 }, uniquingKeysWith: +).filter { $0.value > 0 }
    }
}

extension ClusterStatus.Gateway {
    var isRunning: Bool { pid != nil && address != nil && isPaused != true }
    var state: String { isRunning ? "running" : pid == nil ? "stopped" : isPaused == true ? "paused" : "starting" }
}

extension [ClusterStatus.Gateway] {
    fileprivate var areAllDown: Bool { !isEmpty && !contains(where: \.isRunning) }
}

extension Outcome {
    /// The name as lower-case words, as in `debtor offline`.
    var words: String { name.map { $0.isUppercase ? " \($0.lowercased())" : "\($0)" }.joined() }
}

extension Markup {
    /// A table whose last columns have numbers.
    static func table(_ texts: [String], numbers: [String] = [], _ rows: [Markup]) -> Markup {
        let head: [Markup] = texts.map { "<th>\($0)</th>" } + numbers.map { "<th class='number'>\($0)</th>" }
        return "<table>\n<tr>\(head)</tr>\n\(rows)</table>\n"
    }
}
