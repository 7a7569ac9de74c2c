import Glibc
import SuanpanClearingModel

/// The archive's cases. None is ever removed.
extension Archive {
    /// All cases, in the order of their numbers; `nil` = the archive was never checked.
    package func cases() throws -> [Case]? {
        try CaseFile.read(in: ArchiveFolder(folder)) { $0.exists ? try $0.entries().map(\.value) : nil }
    }

    /// Says how far all rules have read. Without that, a short list of cases means nothing.
    package func lastFullCheck() throws -> String {
        try ArchiveFolder(folder).load(WallTime.self, from: "full-check").map { "All rules have read until \($0.iso)." }
            ?? "There was no full check of all rules yet."
    }

    package func findCase(_ number: Int) throws -> Case {
        try CaseFile.read(in: ArchiveFolder(folder)) { try $0.entry(number).value }
    }

    package func closeCase(_ number: Int, reason: String, at time: WallTime) throws -> Case {
        try withLockedCases { file in
            let entry: CaseFile.Entry = try file.entry(number)
            var closed: Case = entry.value
            closed.close(reason: reason, at: time)
            try file.replace([entry], with: [closed])
            return closed
        }
    }

    /// Adds the alerts of a check to their cases. Returns the cases that were not open before and are now, ranked.
    ///
    /// - Parameter readUntil: the time of the archive's last outcome.
    package func record(_ found: [(rule: Rule, alerts: [Alert])], readUntil: WallTime?) async throws -> [Case] {
        let provisional: [String] =
            try scope == .all ? CaseFile.read(in: ArchiveFolder(folder)) { try $0.provisionalPayments() } : []
        let evidence = try await evidence(Set(found.flatMap(\.alerts).flatMap(\.payments) + provisional))
        let present = Set(try rules().map(\.name))
        let digests = Dictionary(found.map { ($0.rule.name, $0.rule.digest) }) { first, _ in first }
        return try withLockedCases { file in
            let accounts: Set<String>? = scope == .all ? nil : Set(found.flatMap(\.alerts).map(\.account))
            let entries: [CaseFile.Entry] = try file.entries(of: accounts)
            var cases: [Case] = entries.map(\.value)
            var lastNumber: Int = try file.lastNumber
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
                if indices.updateValue(index, forKey: key) == nil {
                    lastNumber += 1
                    cases.append(Case(number: lastNumber, for: alert))
                }
                let payments = alert.payments.compactMap { evidence[$0] }
                cases[index].add(alert, payments, ruleDigest: digests[alert.rule] ?? "")
            }
            try file.replace(entries, with: cases)
            if let readUntil, scope == .all, present.isSubset(of: digests.keys) {
                try ArchiveFolder(folder).store(readUntil, as: "full-check")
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
    private func withLockedCases<Value>(_ change: (CaseFile) throws -> Value) throws -> Value {
        let files = ArchiveFolder(folder)
        let lock = open(files["cases.lock"], O_RDWR | O_CREAT | O_CLOEXEC, 0o666)
        guard lock >= 0 else { throw files.failure("create", "cases.lock", errno) }
        defer { close(lock) }
        while flock(lock, LOCK_EX) != 0 {
            guard errno == EINTR else { throw files.failure("lock", "cases.lock", errno) }
        }
        return try CaseFile.read(in: files, change)
    }
}
