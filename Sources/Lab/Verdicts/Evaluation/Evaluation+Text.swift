import SuanpanClearingModel
import SuanpanFaults
import SuanpanReports
import SuanpanScenarios
import SuanpanText
import SuanpanWorkload
import SuanpanWorkspace

extension Evaluation {
    /// What a person reads after the run. A line has fewer than 80 columns, unless a command or a path alone is longer.
    ///
    /// - Parameters:
    ///   - directory: the directory of the run.
    ///   - flag: what `chaos run` needs to find the cluster (`Workspace.dirOption`). Empty if the run made its own.
    package func text(in directory: String, flag: String = "") -> String {
        var facts = [["payments", payments]]
        if run.load.unknown > 0 {
            facts.append(["", "\(run.load.unknown.grouped) of them were in doubt at first, and were queried again"])
        }
        if run.scenario.load.isIdle { facts = [] }
        facts += zip(["availability", ""], run.loads).map { [$0, $1.whole.availability.text + way(of: $1)] }
        facts += zip(["latency", ""], run.loads).map { [$0, latency(of: $1) + way(of: $1)] }
        facts += failoverLines.enumerated().map { [$0 == 0 ? "failover" : "", $1] }
        facts += outageLines.enumerated().map { [$0 == 0 ? "outage" : "", $1] }
        facts += run.loads.map { load in
            let shortest = Readable.milliseconds((load.isHTTPS ? run.certainOutage : run.outageResolution) * 1_000)
            return ["", "waits under \(shortest)\(load.suffix) may be usual here, and left out"]
        }
        if let payees { facts.append(["payees", payees]) }
        // All of the above are figures of the loads.
        if run.loads.isEmpty { facts = [] }
        facts += zip(["gateways", ""], run.gateways?.lines ?? []).map { [$0, $1] }
        let parts = BookCheck.Part.allCases.map { (name: $0.rawValue, count: run.mainPath.counts[$0] ?? 0) }
        let lists = [
            ["checked", parts.filter { $0.count > 0 }.map { $0.count.counted($0.name) }.joined(separator: ", ")],
            ["unchecked", parts.filter { $0.count == 0 }.map { "\($0.name)s" }.joined(separator: ", ")],
        ]
        facts += [["audit", checked]] + lists.filter { !$0[1].isEmpty }
        facts += [["safety", safety.rawValue]] + safetyFindings.map { ["", $0.sentence] }
        if let lastingOutage = run.lastingOutage, run.scenario.mayStop {
            facts.append(["", "the cluster did not recover, which the scenario allows: \(lastingOutage)"])
        }
        facts += [["service", service.rawValue]] + (serviceFindings.map(\.sentence) + unjudged).map { ["", $0] }
        if let program, let ofProgram {
            facts += [["program", program.rawValue]] + ofProgram.findings.map { ["", $0.sentence] }
            facts.append(["journal", "\(directory)/program.jsonl".shellWord])
        }
        if let story { facts += zip(["worst shard"] + story.lines.map { _ in "" }, story.lines).map { [$0, $1] } }
        if verdict != .valid {
            facts.append(["rerun", repetition(of: directory) + flag + run.commandSuffix])
        }
        facts += [
            ["report", "\(directory)/report.html".shellWord],
            ["evaluate", "suanpan chaos report \(directory.shellWord)"],
        ]
        // A command stays in one line, so that it can be pasted.
        facts = facts.flatMap { fact -> [[String]] in
            guard !["journal", "rerun", "report", "evaluate"].contains(fact[0]) else { return [fact] }
            return fact[1].split(separator: " ").map(String.init).wrapped(indent: "  ", columns: 66).enumerated().map {
                [$0 == 0 ? fact[0] : "", $1]
            }
        }
        let paragraphs: [String] = [title] + exclusions.map { "\($0.sentence)." }
        let heading = paragraphs.flatMap { Self.lines($0, width: 79) }.joined(separator: "\n") + "\n"
        let tables = [
            heading, trapTable, faultTable, overlap.map { "\($0)\n" }, run.load.steps?.text, run.load.banks?.text,
            slowestTable,
        ]
        return (tables + [Table(rows: facts).text]).compactMap { $0 }.joined(separator: "\n").wrapped(columns: 80)
    }

    /// What was tested.
    package var title: String {
        let first = run.nodes.filter { $0.joined == nil }
        let last = run.nodes.filter { $0.left == nil }
        let cities = Set(last.map(\.city)).count
        let spread = cities > 1 ? " in \(cities) cities" : ""
        let seconds = Int((run.tenths.last?.end ?? 0).rounded())
        var parts = [run.name]
        if let seed = run.seed, !run.name.hasPrefix("seed-\(seed)-") { parts.append("seed \(seed)") }
        let before = first.count == last.count ? "" : "\(first.count) to "
        parts.append("\(before)\(last.count.counted("node"))\(spread), \(run.shards.counted("shard"))")
        if let layout = run.layout?.text { parts.append(layout) }
        parts.append(run.scenario.load.isIdle ? "\(seconds) s" : "\(run.rate.summary) for \(seconds) s")
        if let clock = run.scenario.load.clock {
            parts.append(
                "\(clock.text(at: 0)) to \(clock.text(at: run.load.seconds)), at \(clock.faster.plain) times the speed")
        }
        if let city = run.scenario.load.city { parts.append("payers in \(city)") }
        if let share = run.scenario.load.largestDebtor { parts.append("largest debtor \(share.percent)") }
        return parts.joined(separator: " · ")
    }

    /// Tells the figures of two loads apart.
    func way(of load: RunRecord.MeasuredLoad) -> String {
        load.isHTTPS || run.https == nil ? load.suffix : " at the nodes"
    }

    private func latency(of load: RunRecord.MeasuredLoad) -> String {
        let (whole, rest) = (Readable.milliseconds(load.whole.p99Ms), Readable.milliseconds(load.unexcused.p99Ms))
        let median: String = load.isHTTPS ? "" : "p50 \(Readable.milliseconds(run.load.p50Ms)), "
        let isSame: Bool = rest == whole || load.unexcused.p99Ms == 0
        return "\(median)p99 \(whole)" + (isSame ? "" : ", \(RunRecord.p99WithoutExclusions) \(rest)")
    }

    /// The longest delays of credits and of a window's closing; `nil` = not measured.
    var payees: String? {
        guard run.payeeWaits != nil else { return nil }
        func longest(_ kind: PayeeWaits.Kind, _ name: String) -> String {
            run.longestWait(for: kind).map { "longest delay of \(name) \(Fixed($0.seconds, 1)) s" }
                ?? "no delay of \(name) seen"
        }
        return "\(longest(.credits, "credits")), \(longest(.window, "a window"))"
    }

    /// The failover times of the whole run, and how exact they are.
    var failoverLines: [String] {
        guard !failovers.isEmpty else { return [] }
        let times = Outages([failovers.compactMap(\.milliseconds)])
        let unexplained = failovers.count { $0.event == nil }
        let lost = failovers.count.counted("lost leader") + (unexplained > 0 ? ", \(unexplained) without a fault" : "")
        guard let median = times.median, let longest = times.longest,
            let resolution = failovers.compactMap(\.resolutionMs).max()
        else { return ["\(lost); no payment has measured the time"] }
        return [
            "\(lost): median \(Readable.milliseconds(median)), longest \(Readable.milliseconds(longest))",
            "resolution \(Readable.milliseconds(resolution)), the time between two payments of a shard",
        ]
    }

    /// The longest outage, and the longest one that belongs to no fault.
    var outageLines: [String] {
        guard let longest = stops.max(by: { $0.outage.seconds < $1.outage.seconds }) else { return ["none"] }
        let unowned = stops.filter { $0.event == nil }.max { $0.outage.seconds < $1.outage.seconds }
        return [longest, longest.event == nil ? nil : unowned].compactMap { $0 }.map { stop in
            let outage = stop.outage
            let cause = stop.event.map { "after fault \($0.fault.number)" } ?? "without a fault"
            let length = (outage.isOver ? "" : "over ") + Readable.milliseconds(outage.seconds * 1_000)
            return "\(length) \(cause): \(outage.shard.outageName), from \(Readable.seconds(outage.begin))"
                + (run.scenario.load.clock.map { " (\($0.text(at: outage.begin)))" } ?? "")
        }
    }

    /// What the verdict on the service leaves out.
    var unjudged: [String] {
        if run.loads.isEmpty { return ["without a load, no time and no availability is judged"] }
        let shards = Set(run.withoutQuorum.map(\.of)).sorted()
        var texts: [String] = []
        if let unlimited = run.unlimited {
            let judge = unlimited == .builtIn ? "nothing" : "only 'expect'"
            texts.append("\(judge) judges outages and latency, because of --unlimited")
        }
        if run.isMeantToOverload {
            texts.append("only 'expect' judges a load that is meant to be too high")
        } else if !run.overloads.isEmpty {
            texts.append("only 'expect' judges the steps above the capacity, and the 5 s after each")
        }
        if !run.isMeantToOverload, !shards.isEmpty {
            texts.append("only 'expect' judges the time in which faults left \(shards.named) no quorum")
        }
        if let excuse = run.loads.first(where: \.isHTTPS)?.excuse, !excuse.isEmpty {
            texts.append("only 'expect' judges HTTPS during \(excuse)")
        } else if run.https == nil, rows.contains(where: \.kind.needsGateways) {
            texts.append("the service over HTTPS is not judged, because no load has measured it")
        }
        return texts
    }

    /// How the payments ended.
    var payments: String {
        var parts = ["\(run.accepted.grouped) accepted", "\(run.rejected.grouped) rejected"]
        if run.refused > 0 { parts.append("\(run.refused.grouped) refused") }
        parts.append("\(run.unknown.grouped) unknown")
        return "\(run.load.sent.grouped) sent: \(parts.joined(separator: ", "))"
    }

    /// What the audit has compared.
    var checked: String {
        if let queried = run.confirmation, run.audit == nil {
            return "none; \(queried.accepted.grouped) accepted payments queried again: \(queried.missing.grouped) lost"
        }
        guard let audit = run.audit else { return "nothing" }
        let balance = audit.imbalance == 0 ? "balanced" : "not balanced"
        let ledger = "\(audit.duplicated.grouped) duplicated, ledger \(balance)"
        // The audit knows only the acknowledgements of the load, and not those of a user's program.
        if run.scenario.load.isIdle, audit.acknowledged == 0 { return ledger }
        return "\(audit.acknowledged.grouped) acknowledged: \((run.lost ?? 0).grouped) lost, \(ledger)"
    }

    /// Says for which faults the same late payments count. `nil` = for none.
    var overlap: String? {
        var groups: [(numbers: [Int], tenths: Set<Int>)] = []
        for row in rows where !row.lateTenths.isEmpty {
            let joined = groups.filter { !$0.tenths.isDisjoint(with: row.lateTenths) }
            groups.removeAll { !$0.tenths.isDisjoint(with: row.lateTenths) }
            groups.append((joined.flatMap(\.numbers) + [row.number], row.lateTenths.union(joined.flatMap(\.tenths))))
        }
        let lists: [String] = groups.map { $0.numbers.sorted() }.filter { $0.count > 1 }.sorted { $0[0] < $1[0] }.map {
            $0.count == 2 ? "\($0[0]) and \($0[1])" : $0.ranges.joined(separator: ", ")
        }
        guard !lists.isEmpty else { return nil }
        let others: String = lists.count == 1 ? "" : ", as do \(lists.dropFirst().joined(separator: "; "))"
        return "Faults \(lists[0]) overlap\(others): late payments of that time count for each of them."
    }

    /// The command that runs the same again, but without the faults that tested nothing, and at a rate that the
    /// machine carries.
    private func repetition(of directory: String) -> String {
        // If the run was interrupted, some faults had no time to take effect. So keep them all. A
        // program may meet other faults once it is mended, and so may a command.
        let keepsAll = run.isCutOff || run.program != nil || run.hasFailedCommand
        let useless = keepsAll ? [] : rows.filter { !$0.isInjected }.map { "\($0.number)" }
        // A run without any fault would test nothing either.
        let isSome = !useless.isEmpty && useless.count < rows.count
        // A long curve does not fit a command line that people read.
        let isTooFast =
            service == .inconclusive && (run.load.generatorLimited || run.baselineFlaw != nil) && run.disturbance == nil
            && run.rate.steps.count <= 12
        return "suanpan chaos run \("\(directory)/scenario.yaml".shellWord)"
            + (isSome ? " --without \(useless.joined(separator: ","))" : "")
            + (isTooFast ? " --rate \(run.lowerRate)" : "") + (run.unlimited == nil ? "" : " --unlimited")
    }

    /// Breaks a text into lines with at most so many columns. Words that are longer than a line are cut.
    static func lines(_ text: String, width: Int) -> [String] {
        let words = text.split(whereSeparator: \.isWhitespace).flatMap { word -> [String] in
            word.reduce(into: [""]) { pieces, character in
                if pieces[pieces.count - 1].displayWidth + String(character).displayWidth > width { pieces.append("") }
                pieces[pieces.count - 1].append(character)
            }
        }
        return words.reduce(into: []) { lines, word in
            if let last = lines.last, last.displayWidth + 1 + word.displayWidth <= width {
                lines[lines.count - 1] += " \(word)"
            } else {
                lines.append(word)
            }
        }
    }
}
