import SuanpanClearingModel
import SuanpanText
import Testing

struct CSVLinesTests {
    /// Each record as its line and its fields, or as its error.
    private func read(_ text: String, hasComments: Bool = false) -> [[String]] {
        CSVLines.read(Array(text.utf8), comments: hasComments ? .unlessRow : .none) { lines in
            var records: [[String]] = []
            while lines.advance() { records.append(lines.error.map { ["\($0)"] } ?? ["\(lines.number)"] + lines.texts) }
            return records
        }
    }

    /// The examples of RFC 4180, section 2.
    @Test func theRulesOfTheRFC() {
        #expect(read("aaa,bbb,ccc\r\nzzz,yyy,xxx") == [["1", "aaa", "bbb", "ccc"], ["2", "zzz", "yyy", "xxx"]])
        #expect(
            read("\"aaa\",\"b\r\nbb\",\"ccc\"\r\nzzz,,\r\n") == [
                ["1", "aaa", "b\r\nbb", "ccc"], ["3", "zzz", "", ""],
            ])
        #expect(read("\"aaa\",\"b\"\"bb\",\"c,c\"") == [["1", "aaa", "b\"bb", "c,c"]])
    }

    @Test func whatSpreadsheetsWrite() {
        #expect(read("a;b\n;\n\n 1,5 ; \" x \" \n") == [["1", "a", "b"], ["4", "1,5", " x "]])
        #expect(read("# a,\"b\na;b\n", hasComments: true) == [["2", "a", "b"]])
        #expect(read("#1,2") == [["1", "#1", "2"]])
    }

    @Test func wrongQuotesHaveAPositionAndSpareTheOtherLines() {
        #expect(read("杭州,\"a\nb") == [["line 1, column 4: this quote is never closed"], ["2", "b"]])
        #expect(read("\"a\nb\"c,d\ne") == [["line 2, column 3: ',' is missing after the quote"], ["3", "e"]])
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func anyFieldsComeBack(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let pieces = ["a", "\"", ",", ";", "\n", "\r\n", " ", "#", "杭", "\u{301}"]
        let records = (0..<50).map { _ in
            ["x"] + (0..<3).map { _ in (0..<4).map { _ in pieces.randomElement(using: &random)! }.joined() }
        }
        func quoted(_ field: String) -> String {
            "\"" + field.unicodeScalars.map { $0 == "\"" ? "\"\"" : String($0) }.joined() + "\""
        }
        let text = records.map { $0.map(quoted).joined(separator: ",") + "\r\n" }.joined()
        #expect(read(text).map { Array($0.dropFirst()) } == records)
    }
}
