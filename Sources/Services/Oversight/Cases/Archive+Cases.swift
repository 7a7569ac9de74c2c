import Glibc
import SuanpanClearingModel
import SuanpanCommandSupport

/// The file `cases.json`. No case is ever removed from it.
extension Archive {
    /// All cases, in the order of their numbers; `nil` = the archive was never checked.
    package func cases() throws -> [Case]? { try ArchiveFolder(folder).load([Case].self, from: "cases.json") }

    /// Says how far all rules have read. Without that, a short list of cases means nothing.
    package func lastFullCheck() throws -> String {
        try ArchiveFolder(folder).load(WallTime.self, from: "full-check").map { "All rules have read until \($0.iso)." }
            ?? "There was no full check of all rules yet."
    }

    package func findCase(_ number: Int) throws -> Case {
        let cases = try cases() ?? []
        return cases[try cases.position(of: number)]
    }

    package func closeCase(_ number: Int, reason: String, at time: WallTime) throws -> Case {
        try changeCases { cases in
            let index = try cases.position(of: number)
            cases[index].close(reason: reason, at: time)
            return cases[index]
        }
    }

    /// Adds the alerts of a check to their cases. Returns the cases that were not open before and are now, ranked.
    package func record(_ found: [(rule: Rule, alerts: [Alert])]) async throws -> [Case] {
        let stored = scope == .all ? try cases() ?? [] : []
        let provisional = stored.flatMap(\.payments).filter(\.isProvisional).map(\.id)
        let evidence = try await evidence(Set(found.flatMap(\.alerts).flatMap(\.payments) + provisional))
        let present = Set(try rules().map(\.name))
        let digests = Dictionary(found.map { ($0.rule.name, $0.rule.digest) }) { first, _ in first }
        let isFull = scope == .all && present.isSubset(of: digests.keys)
        let readUntil = isFull ? try await extent().last : nil
        return try changeCases(fullCheck: readUntil) { cases in
            let wereOpen = Set(cases.filter { $0.status == .open }.map(\.number))
            var indices: [String: Int] = [:]
            for (index, one) in cases.enumerated() {
                indices["\(one.rule) \(one.participant) \(one.account)"] = index
                cases[index].payments = one.payments.map { evidence[$0.id] ?? $0 }
                // Only a check of everything can tell that a changed rule no longer finds the account.
                let isOutdated = !present.contains(one.rule) || digests[one.rule] ?? one.ruleDigest != one.ruleDigest
                if scope == .all, isOutdated, one.status == .open { cases[index].status = .superseded }
            }
            for alert in found.flatMap(\.alerts) {
                let key = "\(alert.rule) \(alert.participant) \(alert.account)"
                let index = indices[key] ?? cases.count
                if indices.updateValue(index, forKey: key) == nil { cases.append(Case(number: index + 1, for: alert)) }
                let payments = alert.payments.compactMap { evidence[$0] }
                cases[index].add(alert, payments, ruleDigest: digests[alert.rule] ?? "")
            }
            return cases.ranked.filter { $0.status == .open && !wereOpen.contains($0.number) }
        }
    }

    /// Those of the payments that the archive has. Others of a case may be in a gap, or lost in a disaster.
    package func kept(of ids: [TransactionID]) async throws -> [TransactionID] {
        let found = try await evidence(Set(ids.map { "\($0)" }))
        return ids.filter { found["\($0)"]?.amount ?? 0 > 0 }
    }

    private func evidence(_ ids: Set<String>) async throws -> [String: Case.Evidence] {
        guard !ids.isEmpty else { return [:] }
        let sql = """
            SELECT id, epoch_us(time) AS time, debtor, creditor, token_text(debtor_account) AS debtorAccount,
                token_text(creditor_account) AS creditorAccount, settlement_window > \(checked) AS isProvisional,
                if(outcome = 'accepted' AND creditor <> 0, amount, 0) AS amount
            \(Self.rows(of: "outcomes", with: ids.compactMap { TransactionID($0) }))
            """
        return Dictionary(try await query(sql, as: Case.Evidence.self).map { ($0.id, $0) }) { first, _ in first }
    }

    /// Checks and people change the file at the same time, so they take turns.
    private func changeCases<Value>(
        fullCheck: WallTime? = nil, _ change: (inout [Case]) throws -> Value
    ) throws -> Value {
        let files = ArchiveFolder(folder)
        let lock = open(files["cases.lock"], O_RDWR | O_CREAT | O_CLOEXEC, 0o666)
        guard lock >= 0 else { throw files.failure("create", "cases.lock", errno) }
        defer { close(lock) }
        while flock(lock, LOCK_EX) != 0 {
            guard errno == EINTR else { throw files.failure("lock", "cases.lock", errno) }
        }
        let stored = try cases()
        var changed = stored ?? []
        let value = try change(&changed)
        if changed != stored { try files.store(changed, as: "cases.json") }
        if let fullCheck { try files.store(fullCheck, as: "full-check") }
        return value
    }
}

extension [Case] {
    fileprivate func position(of number: Int) throws -> Int {
        if let index = firstIndex(where: { $0.number == number }) { return index }
        throw Failure(.notFound, "there is no case \(number): see 'suanpan oversight case list'")
    }
}
