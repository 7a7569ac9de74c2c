import ISO20022
import Testing
import Text

struct XMLTests {
    private func read(_ text: String) throws -> XMLElement { try XMLElement(document: Array(text.utf8)) }

    @Test func everyTextComesBack() throws {
        let text = "<Müller & 杭州> \"&amp;\" ]]> '\t\r\n"
        let element = XMLElement("a", [XMLElement("b", text, attributes: ["c": text, "d": ""]), XMLElement("e", "")])
        let document = element.document(namespace: "urn:x")
        #expect(document.contains(">&lt;Müller &amp; 杭州&gt;"), "\(document)")
        #expect(try read(document) == element)
        #expect(try read(XMLElement("a", "x\u{0}\u{1}y").document(namespace: "urn:x")).text == "x\u{FFFD}\u{FFFD}y")
    }

    @Test func othersWriteInAnotherWay() throws {
        let text = "<p:a xmlns:p='urn:x'><!-- who --><p:b c = '&#x41;'>&lt;&#26477;<![CDATA[&lt;]]></p:b >\n</p:a>"
        #expect(try read(text) == XMLElement("a", [XMLElement("b", "<杭&lt;", attributes: ["c": "A"])]))
    }

    @Test(arguments: [
        "<!DOCTYPE a><a/>", "<!DOCTYPE a [<!ENTITY e SYSTEM 'file:///etc/passwd'>]><a>&e;</a>",
        "<!DOCTYPE a SYSTEM 'http://127.0.0.1:1/a.dtd'><a/>",
        "<?xml version='1.0'?><!-- --><!DOCTYPE a [<!ENTITY e 'x'><!ENTITY f '&e;&e;'>]><a>&f;</a>",
    ])
    func aDoctypeIsRefused(text: String) {
        let error = #expect(throws: FileError.self) { try read(text) }
        #expect(error?.reason.contains("must not have a DOCTYPE") == true)
    }

    @Test func whatIsNoXML() {
        let deep = String(repeating: "<a>", count: 100_000) + String(repeating: "</a>", count: 100_000)
        for text in ["", "window,participant", "<", "<>", "<a", "<a>&e;</a>", "<a/><a/>", deep] {
            #expect(throws: FileError.self) { try read(text) }
        }
        let error = #expect(throws: FileError.self) { try read("<a>\n<b></c></a>") }
        #expect(error?.line == 2)
    }
}
