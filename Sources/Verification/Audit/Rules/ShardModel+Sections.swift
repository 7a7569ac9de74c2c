import SuanpanClearingModel

extension ShardModel {
    func applySection(_ type: UInt16, _ body: UnsafeRawBufferPointer) throws(DecodeError) {
        switch type {
        case 1: apply(try BatchBytes(body, key: key))
        case 2: try applyConfirmation(body)
        case 3: apply(try DirectoryPage(body))
        case 4, 5:
            var reader = ByteReader(body)
            let value: UInt64 = try reader.take()
            try reader.end("a day")
            guard let day = UInt16(exactly: value) else { throw DecodeError("day \(value)") }
            if type == 4 { openDay(day) } else { closeDay(day) }
        case 6:
            var reader = ByteReader(body)
            let reason: UInt64 = try reader.take()
            try reader.end("a reason to reopen")
            guard reason == 1 || reason == 2 else { throw DecodeError("reason \(reason) to reopen") }
            if let last = epochStarts.indices.last { epochStarts[last].reopenReasons |= UInt8(reason) }
        default: throw DecodeError("a section of type \(type) in a clearing shard's log")
        }
    }

    /// Whether the shard may apply a section of this version. If not, its leader should have waited.
    func hasVersion(_ version: ClusterVersion, of section: @autoclosure () -> String) -> Bool {
        if version > clusterVersion { problem("it has version \(clusterVersion), and \(section()) has \(version)") }
        return version <= clusterVersion
    }

    // MARK: - Days

    private func openDay(_ day: UInt16) {
        guard secret != .none, day > newestDay, openDays.count < 3 else { return }
        newestDay = day
        openDays.append(Day(day: day, start: start(of: day)))
    }

    func start(of day: UInt16) -> UInt64 { calendar.start(of: BusinessDay(day)).rawValue }

    private func closeDay(_ day: UInt16) {
        guard openDays.contains(where: { $0.day == day }), !reservations.contains(where: { $0.key.day == day }) else {
            return
        }
        openDays.removeAll { $0.day == day }
        closedDays.append(day)
        capSums = capSums.filter { $0.key.day != day }
    }

    // MARK: - Directory

    private func apply(_ page: DirectoryPage) {
        guard page.after == directoryCursor, hasVersion(page.clusterVersion, of: "a directory page") else { return }
        if let fault = directory.fault(in: page) {
            problem("the directory page (\(page.after), \(page.through)] is not what the directory decided: \(fault)")
        }
        learn(page.secret)
        let isNewest = page.newest >= newestVersion
        newestVersion = max(newestVersion, page.newest)
        if isNewest, calendar != page.calendar {
            calendar = page.calendar
            for at in openDays.indices { openDays[at].start = start(of: openDays[at].day) }
        }
        var added = false
        for (_, item) in page.items {
            switch item {
            case .participant(let one): if upsert(one) { added = true }
            case .permission(let one): upsert(one)
            case .blockRow(let number, let block): blocks.put(block, in: number)
            // Every page contains the whole calendar, and none contains a merchant. A default is in its participant.
            case .calendar, .merchant, .defaulted, .standIn, .profile, .block: break
            }
        }
        if added { assignCells() }
        sponsors()
        directoryCursor = page.through
        if directoryCursor >= newestVersion { directoryVersion = directoryCursor }
    }

    func upsert(_ one: Participant) -> Bool {
        let found = accountRows.find(UInt64(one.id.rawValue))
        var account =
            found >= 0 ? accounts[found] : Account(id: one.id.rawValue, home: topology.slots.home(of: one.id).rawValue)
        account.currency = one.currency
        account.kind = one.kind.rawValue
        let isRegulator = one.kind == .regulator
        account.isPayer = !isRegulator && one.status == .active && !one.isInDefault
        account.hasStandIn = one.hasStandIn
        account.mayWithdraw = [.active, .closing].contains(one.status) && !one.isInDefault
        account.isPayee = !isRegulator && [.active, .sendSuspended, .closing].contains(one.status)
        account.decidesHere = Int(topology.slots.route(one.id, sequence: 0).rawValue) == shard
        if one.netDebitCap < account.netDebitCap { account.wasLowered = true }
        account.netDebitCap = one.netDebitCap
        account.authorisations.responseTimeout = one.responseTimeout
        if found >= 0 {
            accounts[found] = account
            return false
        }
        accountRows.set(UInt64(one.id.rawValue), accounts.count)
        accounts.append(account)
        return true
    }

    func upsert(_ one: Permission) {
        func put(_ debtors: UInt64, _ map: inout RowMap) {
            let key = UInt64(one.instructing.rawValue) | debtors << 32
            if map.find(key) >= 0 { return permissions[map.find(key)] = one }
            map.set(key, permissions.count)
            permissions.append(one)
        }
        switch one.debtors {
        case .one(let debtor): put(UInt64(debtor.rawValue), &onePermissions)
        case .every(let kind): put(UInt64(kind.rawValue), &classPermissions)
        }
    }

    /// Gives every creditor whose home is another shard its cell, in the order in which a batch lists the creditors.
    func assignCells() {
        var rows: [[Int]] = Array(repeating: [], count: shardCount + 1)
        for row in 0..<accounts.count where Int(accounts[row].home) != shard {
            rows[Int(accounts[row].home)].append(row)
        }
        for (home, rows) in rows.enumerated() where rows.count != cells[home].count {
            let placed = Column<CreditRow>()
            for row in rows.sorted(by: { accounts[$0].id < accounts[$1].id }) {
                let before = Int(accounts[row].cell)
                let fresh = CreditRow(participant: accounts[row].id, window: .zero, amount: 0, payments: 0)
                accounts[row].cell = Int32(placed.count)
                placed.append(before >= 0 ? cells[home][before] : fresh)
            }
            cells[home] = placed
        }
    }

    func sponsors() {
        for row in 0..<accounts.count { accounts[row].sponsored = 0 }
        for row in 0..<accounts.count {
            guard let id = ParticipantID(accounts[row].id).sponsor else { continue }
            let sponsor = accountRows.find(UInt64(id.rawValue))
            accounts[row].sponsorRow = Int32(sponsor)
            accounts[row].lacksSponsor = sponsor < 0
            if sponsor >= 0 { accounts[sponsor].sponsored += accounts[row].balance }
        }
    }
}
