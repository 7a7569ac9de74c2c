import SuanpanClearingModel
import SuanpanText

/// One transaction of a pacs.002 that Suanpan writes.
///
/// A bank that reads RJCT gives the money back, or pays again. So RJCT means that nothing is ever paid under this id.
package struct TransactionStatus: Sendable {
    package enum Code: String, Sendable { case accepted = "ACSP", rejected = "RJCT", pending = "PDNG" }

    package private(set) var code: Code
    package var identification = Identification()
    private var id: TransactionID?
    private var reason: (code: String, isProprietary: Bool, text: String)?
    private var acceptance: WallTime?

    /// What the ledger has decided; `nil` = it has not replied.
    package init(_ id: TransactionID, _ decision: Decision?) {
        self.id = id
        code =
            switch decision?.outcome {
            case .accepted: .accepted
            case nil, .reserved, .dayNotOpen, .notReserved: .pending
            default: .rejected
            }
        if code == .accepted { acceptance = decision?.ledgerTime }
        if let outcome = decision?.outcome, let iso = outcome.isoReason {
            reason = (iso, outcome.hasProprietaryReason, outcome.name)
        }
    }

    /// What the gateway says by itself. Only ISO's own codes have four characters.
    package init(_ code: Code, because error: MessageError) {
        self.code = code
        reason = (error.code, error.code.count != 4, error.detail)
    }

    fileprivate var element: XMLElement {
        let why = reason.map { reason in
            let code = XMLElement.text(reason.isProprietary ? "Rsn/Prtry" : "Rsn/Cd", reason.code)
            return XMLElement("StsRsnInf", [code] + XMLElement.lines("AddtlInf", reason.text, limit: 105))
        }
        let fields: [XMLElement?] = [
            XMLElement("TxSts", code.rawValue), why, acceptance.map { .time("AccptncDtTm", $0) },
            .text("ClrSysRef", id?.clearingReference), id.map { .date("OrgnlTxRef/IntrBkSttlmDt", $0.day) },
        ]
        return XMLElement("TxInfAndSts", identification.elements(prefix: "Orgnl") + fields)
    }
}

extension OutboundMessage {
    /// A pacs.002.
    ///
    /// - Parameter original: the id and the definition of the message that it responds to.
    package static func statusReport(
        id: String = newID(), time: WallTime, about original: (id: String, definition: String),
        _ statuses: [TransactionStatus]
    ) -> OutboundMessage {
        let group = XMLElement(
            "OrgnlGrpInfAndSts", [.text("OrgnlMsgId", original.id), .text("OrgnlMsgNmId", original.definition)])
        return OutboundMessage(.statusReport, id: id, time: time, group: [], [group] + statuses.map(\.element))
    }

    /// A camt.053 of a closed window. Each window opens with 0, and closes with the participant's net position.
    ///
    /// - Parameter payments: all that it has paid and received in the window.
    package static func statement(
        of participant: ParticipantID, _ currency: CurrencyCode, window: WindowID, cluster: ClusterID, time: WallTime,
        payments: some Sequence<ReportedPayment>, _ agents: AgentDirectory
    ) -> String {
        var (credits, debits, times, entries) = ([UInt128](), [UInt128](), [WallTime](), "")
        for payment in payments {
            let amount = UInt128(payment.record.amount)
            if payment.record.creditor == participant { credits.append(amount) } else { debits.append(amount) }
            times.append(payment.decision?.ledgerTime ?? time)
            // As elements, all entries together would need many times the memory of their text.
            entries += (payment.entry(of: participant, agents).canonical ?? "") + "\n"
        }
        func balance(_ type: String, _ net: Int128, at time: WallTime) -> XMLElement {
            let side = XMLElement("CdtDbtInd", net < 0 ? "DBIT" : "CRDT")
            return XMLElement(
                "Bal",
                [XMLElement("Tp/CdOrPrtry/Cd", type), .amount("Amt", net, currency), side, .time("Dt/DtTm", time)])
        }
        func total(_ name: String, _ amounts: [UInt128]) -> XMLElement {
            let sum = DecimalAmount.text(amounts.reduce(0, +), places: currency.places)
            return XMLElement(name, [XMLElement("NbOfNtries", "\(amounts.count)"), XMLElement("Sum", sum)])
        }
        let id = Identification.derived(from: "statement \(cluster) \(participant) \(window)")
        let fields = [
            XMLElement("Id", id), XMLElement("ElctrncSeqNb", "\(window)"),
            ReportedPayment.account(of: participant, currency), balance("OPBD", 0, at: times.min() ?? time),
            balance("CLBD", Int128(credits.reduce(0, +)) - Int128(debits.reduce(0, +)), at: times.max() ?? time),
            XMLElement("TxsSummry", [total("TtlCdtNtries", credits), total("TtlDbtNtries", debits)]),
        ]
        let frame = OutboundMessage(.statement, id: id, time: time, group: [], [XMLElement("Stmt", fields)]).document
        return frame.replacing("</Stmt>", with: entries + "</Stmt>")
    }
}
