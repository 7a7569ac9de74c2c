import SuanpanClearingModel
import SuanpanText

/// The directory's records as tables for people.
package struct DirectoryTables {
    private let names: ParticipantNames

    package init(names: ParticipantNames) { self.names = names }

    package func participants(_ participants: [Participant]) -> Table {
        let rows = participants.map { one in
            [
                "\(one.id)", names.name(one.id), "\(one.kind)", one.isInDefault ? "in default" : "\(one.status)",
                "\(Money(one.netDebitCap, currency: one.currency))",
            ]
        }
        return Table(["id", "name", "kind", "status", "net debit cap"], rows: rows, right: [4], left: [1])
            .shortening(column: 1)
    }

    /// The name comes last, because it is never shortened here.
    package func profiles(_ participants: [Participant]) -> Table {
        let rows = participants.map { one in
            let codes = [names[one.id]?.bic ?? "", names[one.id]?.qualifiedMemberID ?? ""]
            return ["\(one.id)"] + codes.map { $0.isEmpty ? "-" : $0 } + [names.name(one.id)]
        }
        return Table(["id", "BIC", "member id", "name"], rows: rows, left: [1, 2, 3])
    }

    /// One line for each term of a permission. Terms that restrict nothing are left out.
    package func permissions(_ permissions: [Permission], among participants: [Participant]) -> Table {
        let currencies: DebtorCurrencies = DebtorCurrencies(participants)
        let rows = permissions.flatMap { one -> [[String]] in
            // A permission has no currency: its minor units apply in the currency of each debtor.
            func money(_ amount: UInt64) -> String {
                guard case let all = currencies[one.debtors], all.count == 1, let currency = all.first else {
                    return "\(amount.grouped) minor units"
                }
                return "\(Money(amount, currency: currency))"
            }
            var terms = one.status == .active ? [] : [["status", "\(one.status)"]]
            if one.kinds != .payments { terms += one.kindNames.map { ["kind", $0] } }
            terms += [["maximum amount", money(one.maximumAmount)], ["floor limit", money(one.floorLimit)]]
            if one.dailyCap > 0 { terms.append(["daily cap", money(one.dailyCap)]) }
            terms.append(["reserved cap", money(one.reservedCap)])
            let parties = [names.label(one.instructing), one.debtors.text]
            return terms.enumerated().map { ($0 == 0 ? parties : ["", ""]) + $1 }
        }
        return Table(["instructing", "debtors", "term", "value"], rows: rows, right: [3], left: [0, 1])
            .shortening(column: 0)
    }

    package func merchants(_ merchants: [Merchant]) -> Table {
        let rows = merchants.map { one in
            ["\(one.id)", one.name, one.city, one.category.zeroPadded(4), names.label(one.acquirer), "\(one.status)"]
        }
        return Table(["merchant", "name", "city", "MCC", "acquirer", "status"], rows: rows, left: [1, 2, 4])
            .shortening(column: 4).shortening(column: 1)
    }
}
