/// Writes the ISO 20022 messages of a bank.
package protocol XMLSender {
    var participant: Int { get }
    /// The settlement date, as in `2030-01-31`.
    var date: String { get }
}

extension XMLSender {
    package static var own: String { "<FinInstnId><BICFI>XMLBCNBJ</BICFI></FinInstnId>" }
    package static var json: String {
        "<ClrSysMmbId><ClrSysId><Prtry>SUANPAN</Prtry></ClrSysId><MmbId>3001</MmbId></ClrSysMmbId>"
    }
    package static var third: String { json.replacing("3001", with: "3002") }

    package func transfer(_ ids: String, _ amount: String, to agent: String = Self.json) -> String {
        """
        <CdtTrfTxInf><PmtId><EndToEndId>E</EndToEndId>\(ids)</PmtId><IntrBkSttlmAmt Ccy="CNY">\(amount)</IntrBkSttlmAmt>
        <ChrgBr>SLEV</ChrgBr><Dbtr><Nm>Zoë\tLi</Nm></Dbtr><DbtrAgt>\(Self.own)</DbtrAgt>
        <CdtrAgt><FinInstnId>\(agent)</FinInstnId></CdtrAgt><Cdtr><Nm>老王</Nm></Cdtr>
        <CdtrAcct><Id><Othr><Id>62220001</Id></Othr></Id></CdtrAcct></CdtTrfTxInf>
        """
    }

    package func message(_ type: String, _ body: String, _ transactions: [String], isTransfer: Bool = false) -> String {
        let group = "<NbOfTxs>\(transactions.count)</NbOfTxs><IntrBkSttlmDt>\(date)</IntrBkSttlmDt>"
        return """
            <Document xmlns="urn:iso:std:iso:20022:tech:xsd:\(type)"><\(body)><GrpHdr>
            <MsgId>M\(transactions.count)</MsgId>\(isTransfer ? group : "")</GrpHdr>
            \(transactions.joined())</\(body)></Document>
            """
    }

    package func pacs008(_ transactions: String...) -> String { pacs008(transactions) }

    package func pacs008(_ transactions: [String]) -> String {
        message("pacs.008.001.08", "FIToFICstmrCdtTrf", transactions, isTransfer: true)
    }

    package func pacs004(_ ids: String, _ amount: String) -> String {
        let transaction = "<TxInf>\(ids)<RtrdIntrBkSttlmAmt Ccy='CNY'>\(amount)</RtrdIntrBkSttlmAmt></TxInf>"
        return message("pacs.004.001.10", "PmtRtr", [transaction], isTransfer: true)
    }

    package func pacs002(_ fields: String) -> String {
        message("pacs.002.001.10", "FIToFIPmtStsRpt", ["<TxInfAndSts>\(fields)</TxInfAndSts>"])
    }

    package func pacs028(_ queries: [String]) -> String {
        message("pacs.028.001.03", "FIToFIPmtStsReq", queries.map { "<TxInf>\($0)</TxInf>" })
    }

    package static func agent(_ participant: Int) -> String { json.replacing("3001", with: "\(participant)") }

    /// A transaction of this caller, which names both agents by their numbers.
    package func transfer(_ txID: String, uetr: Int, _ amount: String = "1", to payee: Int) -> String {
        transfer("<TxId>\(txID)</TxId><UETR>\(Self.uetr(uetr))</UETR>", amount, to: Self.agent(payee))
            .replacing(Self.own, with: "<FinInstnId>\(Self.agent(participant))</FinInstnId>")
    }

    package static func uetr(_ number: Int) -> String { "8a562c67-ca16-48ba-b074-\(100_000_000_000 + number)" }
}
