import SuanpanISO20022

let uetr = "8a562c67-ca16-48ba-b074-65581be6f011"

let transaction = """
    <CdtTrfTxInf>
      <PmtId><EndToEndId>E-1</EndToEndId><TxId>T-1</TxId><UETR>\(uetr)</UETR></PmtId>
      <IntrBkSttlmAmt Ccy="CNY">52.00</IntrBkSttlmAmt>
      <IntrBkSttlmDt>2026-11-23</IntrBkSttlmDt>
      <ChrgBr>SLEV</ChrgBr>
      <Dbtr><Nm>Zoë &amp; 老王</Nm></Dbtr>
      <DbtrAcct><Id><IBAN>DE89370400440532013000</IBAN></Id></DbtrAcct>
      <DbtrAgt><FinInstnId><BICFI>PAYRCNBJ</BICFI></FinInstnId></DbtrAgt>
      <CdtrAgt><FinInstnId><BICFI>PAYECNBJ</BICFI></FinInstnId></CdtrAgt>
      <Cdtr><Nm>Secret Name</Nm></Cdtr>
      <CdtrAcct><Id><Othr><Id>62220001</Id></Othr></Id></CdtrAcct>
      <RmtInf><Ustrd>Invoice</Ustrd><Ustrd>42</Ustrd></RmtInf>
      <SplmtryData>
      <Envlp><x:A xmlns:x="urn:x" x:b="&amp;&#10;" c="1" xml:lang="en"><B xmlns=""/></x:A></Envlp></SplmtryData>
    </CdtTrfTxInf>
    """

func message(_ type: MessageType, _ body: String, group: String, _ content: String) -> String {
    """
    <Document xmlns="\(type.namespace)"><\(body)>
    <GrpHdr><MsgId>M-1</MsgId><CreDtTm>2026-11-23T09:00:00Z</CreDtTm>\(group)</GrpHdr>
    \(content)</\(body)></Document>
    """
}

func pacs008(_ transactions: String = transaction, group: String = "<NbOfTxs>1</NbOfTxs>") -> String {
    message(.creditTransfer, "FIToFICstmrCdtTrf", group: group, transactions)
}

func pacs002(_ status: String) -> String {
    message(
        .statusReport, "FIToFIPmtStsRpt", group: "",
        "<TxInfAndSts><OrgnlUETR>\(uetr)</OrgnlUETR>\(status)</TxInfAndSts>")
}

let pacs004 = message(
    .paymentReturn, "PmtRtr", group: "<NbOfTxs>2</NbOfTxs><IntrBkSttlmDt>2026-11-24</IntrBkSttlmDt>",
    String(
        repeating: "<TxInf><OrgnlTxId>T-1</OrgnlTxId><RtrdIntrBkSttlmAmt Ccy='CNY'>1</RtrdIntrBkSttlmAmt></TxInf>",
        count: 2))

func transfers(_ text: String) throws -> [CreditTransfer] {
    guard case .transfers(let transfers) = try InboundMessage(Array(text.utf8)).content() else { return [] }
    return transfers
}

/// Why a message is refused; `nil` = it is not.
func refusal(_ bytes: some Sequence<UInt8>) -> MessageError? {
    do {
        _ = try InboundMessage(Array(bytes)).content()
        return nil
    } catch {
        return error as? MessageError
    }
}
