import Foundation
import SuanpanClearingModel
import SuanpanISO20022
import Testing

struct ReadingTests {
    @Test(arguments: [
        ("15:59:59.5Z", "20261123"), ("16:00:00Z", "20261124"), ("12:00:00-04:00", "20261124"),
        ("00:30:00+09:00", "20261122"), ("23:00:00", "20261123"),
    ])
    func aRecallHasTheBusinessDayOfItsCreation(time: String, day: String) throws {
        let text = """
            <Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.056.001.08"><FIToFIPmtCxlReq><Assgnmt><Id>1</Id>
            <CreDtTm>2026-11-23T\(time)</CreDtTm></Assgnmt><Undrlyg><TxInf><OrgnlTxId>1</OrgnlTxId>
            <CxlRsnInf><Rsn><Cd>FRAD</Cd></Rsn></CxlRsnInf></TxInf></Undrlyg></FIToFIPmtCxlReq></Document>
            """
        var days: [String] = []
        if case .recalls(let steps) = try InboundMessage(Array(text.utf8)).content() {
            days = steps.map { $0.day(in: ClearingCalendar(zoneOffsetMinutes: 480)).compactText }
        }
        #expect(days == [day])
    }

    /// The digests of stored messages depend on each byte.
    @Test func theCanonicalFormIsThatOfLibxml2() throws {
        var random = SeededRandom(seed: 7)
        let signs = Array("<>&\"' \t\n\r\u{1}\u{85}\u{2028}\u{FFFD}\u{FFFF}a]é王😀".unicodeScalars)
        func text() -> String {
            String(
                String.UnicodeScalarView(
                    (0..<Int.random(in: 0...6, using: &random)).map { _ in signs.randomElement(using: &random)! }))
        }
        func element(depth: Int) -> XMLElement {
            switch Int.random(in: 0...(depth < 3 ? 3 : 1), using: &random) {
            case 0: XMLElement("Nm", text())
            case 1: XMLElement("Amt", text(), attributes: ["Ccy": text()])
            default:
                XMLElement(
                    "Id/Othr", (0..<Int.random(in: 0...3, using: &random)).map { _ in element(depth: depth + 1) })
            }
        }
        for _ in 0..<3_000 {
            let root = element(depth: 0).in(Bool.random(using: &random) ? MessageType.creditTransfer.namespace : nil)
            #expect(try Array(#require(root.canonical).utf8) == Array(#require(root.canonicalByLibrary).utf8))
        }
    }

    @Test func aCreditTransfer() throws {
        let transfer = try #require(transfers(pacs008()).first)
        #expect(transfer.reference == uetr && transfer.day.compactText == "20261123" && transfer.text == "Invoice 42")
        #expect(transfer.amount.units == 5_200 && transfer.amount.currency.letters == "CNY")
        #expect(transfer.debtor == Customer(name: "Zoë & 老王", account: "DE89370400440532013000"))
        #expect(transfer.creditor.account == "62220001")
        #expect(try transfers(pacs008().replacing("<UETR>\(uetr)</UETR>", with: ""))[0].reference == "T-1")
        let foreign = #"<A xmlns="urn:x" xmlns:n2="urn:x" c="1" xml:lang="en" n2:b="&amp;&#xA;"><B xmlns=""></B></A>"#
        #expect(try transfer.canonical().contains(foreign))
    }

    @Test func everySpellingOfATransactionIsTheSame() throws {
        let date = "<IntrBkSttlmDt>2026-11-23</IntrBkSttlmDt>"
        let prefixed = pacs008().replacing(/<(\/?)([A-Z][a-zA-Z]+)/) { "<\($0.1)p:\($0.2)" }
        let header = "<AppHdr xmlns='urn:iso:std:iso:20022:tech:xsd:head.001.001.02'><BizMsgIdr>1</BizMsgIdr></AppHdr>"
        let spellings = [
            pacs008().replacing("M-1", with: "M-2"), pacs008().replacing(/>\s+</, with: "><"),
            pacs008().replacing("><", with: ">\r\n\t<!-- c --><"),
            prefixed.replacing("xmlns=\"urn", with: "xmlns:p=\"urn"),
            "\u{FEFF}<?xml version='1.0' encoding='utf-8'?>" + pacs008(), "<E xmlns='urn:e'>\(header)\(pacs008())</E>",
            pacs008().replacing("Zoë &amp;", with: "Zo&#235; <![CDATA[&]]>"),
            pacs008().replacing("<Document", with: "<Document" + String(repeating: " ", count: 16_000)),
            pacs008(transaction.replacing(date, with: ""), group: "<NbOfTxs>1</NbOfTxs>" + date),
        ]
        let expected = try transfers(pacs008())[0].canonical()
        for spelling in spellings { #expect(try transfers(spelling)[0].canonical() == expected, "\(spelling)") }
    }

    @Test(arguments: [
        ("CNY", "52", 5_200), ("CNY", " +052.5\n", 5_250), ("CNY", ".07", 7), ("JPY", "52.", 52),
        ("BHD", "1.234", 1_234),
        ("CNY", "9999999999999999.99", 999_999_999_999_999_999),
    ])
    func amountsAreExact(currency: String, text: String, units: UInt64) throws {
        let message = pacs008().replacing("\"CNY\">52.00", with: "\"\(currency)\">\(text)")
        #expect(try transfers(message)[0].amount.units == units)
    }

    @Test(arguments: [
        ("52.00", "52.001", "CH20"), ("52.00", "52.000", "CH20"), ("CNY", "JPY", "CH20"), ("CNY", "XXX", "AM11"),
        ("52.00", "-52", "AM12"), ("52.00", "5e1", "AM12"), ("52.00", "52,00", "AM12"), ("52.00", "5 2", "AM12"),
        ("52.00", "99999999999999999", "AM12"), ("52.00", "", "AM12"), ("<NbOfTxs>1", "<NbOfTxs>2", "AM18"),
        ("</NbOfTxs>", "</NbOfTxs><CtrlSum>52.001</CtrlSum>", "AM10"),
        ("</NbOfTxs>", "</NbOfTxs><TtlIntrBkSttlmAmt Ccy='CNY'>53</TtlIntrBkSttlmAmt>", "AM10"),
        ("</NbOfTxs>", "</NbOfTxs><TtlIntrBkSttlmAmt Ccy='USD'>52</TtlIntrBkSttlmAmt>", "AM10"),
        ("</NbOfTxs>", "</NbOfTxs><IntrBkSttlmDt>2026-11-24</IntrBkSttlmDt>", "CH16"),
        ("11-23</", "02-30</", "DT01"), ("2026-11-23</", "20261123</", "DT01"), ("8a562c67", "8A562C67", "CH16"),
        ("<TxId>T-1</TxId><UETR>\(uetr)</UETR>", "", "CH21"), ("<ChrgBr>SLEV</ChrgBr>", "", "CH21"),
        ("<ChrgBr>", "<IntrBkSttlmAmt Ccy='CNY'>1</IntrBkSttlmAmt><ChrgBr>", "FF01"),
        ("<Othr>", "<Othr xmlns='urn:x'>", "FF01"), ("<ChrgBr>", "<Tip/><ChrgBr>", "FF01"),
        ("urn:iso:std:iso:20022", "urn:other", "FF01"), ("008.001.08", "008.001.02", "notSupported"),
        ("pacs.008", "camt.055", "notSupported"), ("FIToFICstmrCdtTrf", "PmtRtr", "FF01"),
        ("Secret Name", "Secret &name;", "FF01"), ("Secret Name", "Secret<Nm/>", "FF01"),
        ("Secret Name", String(repeating: "Secret", count: 24), "CH16"), ("</Document>", "</Document><a/>", "FF01"),
        ("</Document>", "", "FF01"),
    ])
    func mistakesAreRefused(old: String, new: String, code: String) {
        let error = refusal(pacs008().replacing(old, with: new).utf8)
        #expect(error?.code == code && error?.description.contains("Secret") == false, "\(String(describing: error))")
    }

    @Test func aControlSumAddsAllCurrencies() throws {
        let both = transaction + transaction.replacing("\"CNY\">52.00", with: "\"BHD\">0.005")
        #expect(try transfers(pacs008(both, group: "<NbOfTxs>2</NbOfTxs><CtrlSum>52.00500</CtrlSum>")).count == 2)
    }

    @Test func aDoctypeIsRefusedInEveryEncoding() throws {
        let bomb = (1...30).map { "<!ENTITY e\($0) '&e\($0 - 1);&e\($0 - 1);'>" }.joined()
        for subset in ["", " SYSTEM 'http://localhost/a.dtd'", " [<!ENTITY e30 SYSTEM '/etc/passwd'>]", " [\(bomb)]"] {
            let text = "<!DOCTYPE Document\(subset)>" + pacs008().replacing("Invoice", with: "&e30;")
            #expect(refusal(text.utf8)?.detail == "a DOCTYPE is not allowed")
            for encoding in [String.Encoding.utf16, .utf16BigEndian, .utf16LittleEndian, .utf32] {
                let detail = refusal(try #require(text.data(using: encoding)))?.detail ?? ""
                #expect(detail == "a DOCTYPE is not allowed" || detail.contains("it has zero bytes"))
            }
        }
        let utf7 = "<?xml version='1.0' encoding='UTF-7'?>+ADw-!DOCTYPE Document+AD4-" + pacs008()
        #expect(refusal(utf7.utf8) != nil)
        #expect(refusal(utf7.replacing(pacs008(), with: "<a/>").utf8)?.detail == "a DOCTYPE is not allowed")
    }

    @Test func theStatedEncodingIsUsed() throws {
        func name(declaring declared: String?, charset: String?) throws -> String? {
            let head = declared.map { "<?xml version='1.0' encoding = \"\($0)\"?>" } ?? ""
            // In GBK, the bytes of these two letters are 谢伟.
            let text = head + pacs008().replacing("Zoë &amp; 老王", with: "лΰ")
            guard case .transfers(let all) = try InboundMessage(Array(text.utf8), charset: charset).content() else {
                return nil
            }
            return all[0].debtor.name
        }
        for (declared, charset) in [("GBK", nil), (nil, "gbk"), ("GB2312", "gb18030")] as [(String?, String?)] {
            #expect(try name(declaring: declared, charset: charset) == "谢伟")
        }
        #expect(try name(declaring: "utf-16", charset: "utf-8") == "лΰ")
        #expect(throws: MessageError.self) { try name(declaring: "GBK", charset: "utf-8") }
    }

    @Test(arguments: ["A & B", "A&B", "A&nbsp;B", "A < B"]) func aBareSignIsNamed(text: String) {
        #expect(refusal(pacs008().replacing("Invoice", with: text).utf8)?.detail.contains("write &amp;") == true)
    }

    @Test func theWorkIsBounded() {
        let attributes = (0..<100_000).map { " a\($0)=''" }.joined()
        let namespaces = String(
            repeating: "<a" + (0..<100).map { " xmlns:p\($0)='urn:\($0)'" }.joined() + ">", count: 3)
        for (text, detail) in [
            (String(repeating: "<a>", count: 100_000), "nested"), ("<a\(attributes)/>", "attributes"),
            ("<a>" + String(repeating: "<b/>", count: 200_000), "elements"), (namespaces, "namespaces"),
            (pacs008(group: String(repeating: "<a/>", count: 1_000)), "8 KiB"),
            (
                pacs004.replacing(
                    "</GrpHdr>",
                    with: "</GrpHdr><OrgnlGrpInf><a>\(String(repeating: "a", count: 9_000))</a></OrgnlGrpInf>"), "8 KiB"
            ),
            (String(repeating: " ", count: XMLElement.maximumBytes + 1), "4 MiB"), ("", "no XML"),
        ] {
            #expect(refusal(text.utf8)?.detail.contains(detail) == true, "\(detail)")
        }
    }

    @Test func onlyTheNamespacesInScopeCountTowardsTheirLimit() throws {
        func tag(declaring count: Int, of prefix: String) -> String {
            "<a" + (0..<count).map { " xmlns:\(prefix)\($0)='urn:\($0)'" }.joined() + ">"
        }
        let outer = tag(declaring: 100, of: "p")
        let siblings = String(repeating: tag(declaring: 28, of: "q") + "</a>", count: 10)
        #expect(throws: Never.self) { try XMLElement(reading: Array((outer + siblings + "</a>").utf8)) }
        let tooMany = outer + tag(declaring: 29, of: "q") + "</a></a>"
        #expect(refusal(tooMany.utf8)?.detail == "the namespaces are too many, or too long")
    }

    @Test func authorisationResponses() throws {
        func response(_ status: String, _ reason: String = "NARR") throws -> StatusEnquiry.Response? {
            let text = pacs002("<TxSts>\(status)</TxSts><StsRsnInf><Rsn><Cd>\(reason)</Cd></Rsn></StsRsnInf>")
            guard case .statuses(let all) = try InboundMessage(Array(text.utf8)).content() else { return nil }
            return all[0].response
        }
        #expect(try response("ACTC") == .approved && response("PDNG") == nil)
        #expect(try response("RJCT", "AC04") == .declined(.creditorAccountClosed, Reason(code: "AC04")))
        #expect(try response("RJCT", "AC01") == .declined(.creditorAccountUnknown, Reason(code: "AC01")))
        #expect(try response("RJCT", "FRAD") == .declined(.debitDeclined, Reason(code: "FRAD")))
        // The creditor would accept something else than what is paid.
        #expect(throws: MessageError.self) { try response("ACWC") }
    }

    @Test func returnsWithoutIDsGetTheirPositions() throws {
        func references(_ text: String) throws -> Set<String> {
            guard case .returns(let all) = try InboundMessage(Array(text.utf8)).content() else { return [] }
            return Set(all.map(\.reference))
        }
        let first = try references(pacs004)
        #expect(try first.count == 2 && references(pacs004.replacing("09:00", with: "10:00")) == first)
        #expect(try references(pacs004.replacing("M-1", with: "M-2")).isDisjoint(with: first))
    }

    /// A damaged message is refused with a valid admi.002, or is read like its canonical form.
    @Test(arguments: 1...4) func mutations(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let samples = [pacs008(), pacs008(), pacs004, pacs002("<TxSts>RJCT</TxSts>")].map { Array($0.utf8) }
        let pieces = [
            "<", ">", "&", "&#0;", "&#13;", "<!DOCTYPE a>", "<![CDATA[", " xmlns='r'", "9", ".", "\u{301}", "/",
        ]
        var readable = 0
        for _ in 0..<1_000 {
            var bytes = samples.randomElement(using: &random)!
            for _ in 0...random.below(2) {
                let start = Int(random.below(UInt64(bytes.count)))
                let range = start..<min(bytes.count, start + Int(random.below(40)))
                switch random.below(4) {
                case 0: bytes[start] = UInt8(random.below(256))
                case 1: bytes.removeSubrange(range)
                case 2: bytes.insert(contentsOf: bytes[range], at: Int(random.below(UInt64(bytes.count))))
                default: bytes.insert(contentsOf: pieces.randomElement(using: &random)!.utf8, at: start)
                }
            }
            do {
                guard case .transfers(let all) = try InboundMessage(bytes).content() else { continue }
                let canonical = try all[0].canonical()
                #expect(try transfers(pacs008(canonical))[0].canonical() == canonical)
                readable += 1
            } catch let error as MessageError {
                _ = try XMLElement(reading: Array(error.rejection(of: nil, time: .zero).document.utf8))
            }
        }
        #expect(readable >= 5)
    }
}
