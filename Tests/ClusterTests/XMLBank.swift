import Foundation
import SuanpanToolTestKit
import Testing

/// Sends the ISO 20022 messages of a bank, and lets xmllint read the replies.
struct XMLBank: XMLSender {
    let caller: GatewayCaller

    var participant: Int { caller.participant }
    var date: String { caller.id("").replacing(/.*-(\d{4})(\d\d)(\d\d)-/) { "\($0.1)-\($0.2)-\($0.3)" } }

    func post(_ message: String) throws -> GatewayCaller.Reply {
        try caller.post("/v1/iso20022", message, type: "application/xml")
    }

    /// The HTTP status, the statuses of all transactions, and then their reasons.
    func send(_ message: String) throws -> String {
        let reply = try post(message)
        let reasons = "//*[local-name()='Rsn']/*[contains('Cd Prtry RjctgPtyRsn', local-name())]/text()"
        let parts = try ["\(reply.status)", read(reply.body, "TxSts"), xmllint(reply.body, reasons)]
        return parts.filter { !$0.isEmpty }.joined(separator: " ")
    }

    /// The texts of all elements with this path, with spaces between them.
    func read(_ document: String, _ path: String...) throws -> String {
        let names = path.flatMap { $0.split(separator: "/") }
        return try xmllint(document, "/" + names.map { "/*[local-name()='\($0)']" }.joined() + "/text()")
    }

    /// Validates a document against ISO's schema, if SUANPAN_TEST_DATA names the folder of Tests/Judges/conformance.sh.
    func validate(_ document: String) throws {
        guard let data = ProcessInfo.processInfo.environment["SUANPAN_TEST_DATA"],
            FileManager.default.fileExists(atPath: data)
        else { return }
        let name = try #require(document.firstMatch(of: /xsd:([\w.]+)/)).1
        let file = try caller.cluster.file("written.xml", document)
        let verdict = try caller.cluster.launch(["xmllint", "--noout", "--schema", "\(data)/xsd/\(name).xsd", file])
            .wait()
        #expect(verdict.code == 0, "\(verdict)")
    }

    private func xmllint(_ document: String, _ path: String) throws -> String {
        let file = "\(caller.cluster.root)/reply.xml"
        try document.write(toFile: file, atomically: false, encoding: .utf8)
        return try caller.cluster.launch(["xmllint", "--xpath", path, file]).wait().out.split(separator: "\n")
            .joined(separator: " ")
    }

    /// Waits for an event, and returns its messages.
    func event(_ type: String, _ id: String) throws -> [String: String] {
        var messages: [String: String]?
        try eventually("the event \(type) of \(id)") {
            let events = try caller.get("/v1/events?format=iso20022").json["events"] as? [[String: Any]]
            let event = events?.first {
                $0["type"] as? String == type && ($0["payment"] as? [String: Any])?["id"] as? String == id
            }
            messages = event?["iso20022"] as? [String: String]
            return messages != nil
        }
        return messages ?? [:]
    }
}

extension XMLBank {
    /// Adds bank 4100, which has the BIC `own` and a minute for each response.
    init(joining cluster: LocalCluster) throws {
        let rows =
            "id,kind,currency,netDebitCapDecimal,responseTimeoutMs,name,bic\n4100,bank,CNY,1000.00,60000,X,XMLBCNBJ\n"
        try cluster.mustRun(["participants", "import", cluster.file("bank.csv", rows)])
        self.init(caller: try cluster.addToGateway(4100))
    }
}
