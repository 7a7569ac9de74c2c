import Foundation
import SuanpanClearingModel
import SuanpanGatewayModel
import SuanpanText
import Testing

/// Release 0.1 has made the digests of stored messages with `JSON.bytes`.
struct JSONWriterTests {
    @Test func eachCharacterIsWrittenAsFoundationWritesIt() throws {
        let scalars = [0...0x2FFF, 0xD7F0...0xE010, 0xFEF0...0x10010, 0x10FFF0...0x10FFFF].joined()
        let text = String(String.UnicodeScalarView(scalars.compactMap { Unicode.Scalar($0) }))
        #expect(JSONWriter.bytes(text) == JSON.bytes(text))
        #expect(String(json: try JSONValue(JSONWriter.bytes(text)))?.utf8.elementsEqual(text.utf8) == true)
    }

    @Test func numbersAndTimesHaveTheirUsualForm() {
        let numbers = [Int.min, -1, 0, 9, 10, Int.max]
        #expect(JSONWriter.bytes(numbers) == JSON.bytes(numbers))
        for milliseconds in stride(from: UInt64(0), to: 5_000_000_000_000, by: 9_999_999_937) {
            let time = WallTime(milliseconds: milliseconds)
            #expect(JSONWriter.text(time) == "\"\(time.date)T\(time.timeOfDay)Z\"")
        }
    }

    @Test func aMessageWithAllFieldsHasThemInTheirCanonicalOrder() throws {
        let party = #"{"participant": 8, "name": "\"王\\/", "account": "12"}"#
        let json = """
            {"id": "7-7-20261123-a", "amount": "5", "currency": "CNY", "debtor": \(party), "creditor": {}, "text": "{",
            "original": "7-7-20261123-b", "resumes": "7-7-20261123-c", "bill": "b", "iso20022": "<a>\\n\\t</a>",
            "destination": {"merchant": "3", "currency": "USD", "amount": "1"}, "salt": "9",
            "notice": {"subject": "recall", "reason": "FRAD", "answers": "8-8-20261123-1", "caseId": "c",
            "payerCode": "1", "code": "x", "agreement": "4"}}
            """
        let sorted = try JSONSerialization.data(
            withJSONObject: JSONSerialization.jsonObject(with: Data(json.utf8)),
            options: [.sortedKeys, .withoutEscapingSlashes])
        #expect(try Message(json: json.utf8).bytes == Array(sorted))
    }
}

struct BulkRequestTests {
    private let good = #"{"id": "7-7-20261123-\"],{\\", "approved": true}"#

    private func statuses(_ body: String) -> [Int] {
        do {
            return try BulkRequest(Array(body.utf8), list: "all").items(AuthorisationResponse.self).map {
                if case .failure(let problem) = $0.body { problem.status } else { 200 }
            }
        } catch {
            return [-((error as? Problem)?.status ?? 0)]
        }
    }

    @Test(arguments: [
        (#"{"id": "7-7-20261123-1", "approved": true, "approved": false}"#, 400), (#"{"id": "\ud800"}"#, 400),
        (#"{"approved": true}"#, 400), ("[1, 2]", 400), ("null", 400), (#"{"id": "7-7-20261123-1"}"#, 422),
        ("[" + String(repeating: "{},", count: 6_000) + "{}]", 413),
    ])
    func aBadItemSpoilsNoOther(bad: String, status: Int) {
        #expect(statuses(#" {"all": [\#(good), \#(bad),\#(good) ] } "#) == [200, status, 200])
    }

    @Test func aWrongFrameHasNoItems() {
        func list(_ count: Int) -> String { "[" + repeatElement(good, count: count).joined(separator: ",") + "]" }
        #expect(statuses(#"{"all": \#(list(1_000))}"#).count == 1_000)
        for value in [list(1_001), "[ ]", good, "1", list(1) + #", "more": []"#] {
            #expect(statuses(#"{"all": \#(value)}"#) == [-422])
        }
        let whole = #"{"all": \#(list(2))}"#
        for length in 0..<whole.count { #expect(statuses(String(whole.prefix(length))) == [-400]) }
        for body in [list(1), whole + whole, #"{"all": [], "all": \#(list(1))}"#] { #expect(statuses(body) == [-400]) }
    }
}

extension JSONWriter {
    static func text(_ value: some JSONWritable) -> String { String(decoding: bytes(value), as: UTF8.self) }
}
