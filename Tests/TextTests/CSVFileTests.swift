import Foundation
import SuanpanClearingModel
import SuanpanTestKit
import SuanpanText
import Testing

/// Whole files as other programs write them. Python's `csv` and `codecs` write and judge them.
struct CSVFileTests {
    /// The header and the rows, or the errors.
    private func read(_ bytes: some Sequence<UInt8>, stated: String? = nil, comments: CSVLines.Comments = .none)
        -> [[String]]
    {
        var errors: [FileError] = []
        let text: [UInt8]
        do { text = try TextEncoding.utf8(Array(bytes), stated: stated, hint: "HINT") } catch { return [["\(error)"]] }
        let table = CSVTable(utf8: text, known: ["id", "memberId"], comments: comments, errors: &errors)
        return errors.isEmpty ? [table.columns.names] + table.rows.map { $0.map(\.text) } : [errors.map { "\($0)" }]
    }

    /// Runs a script, and decodes the JSON that it prints.
    private func python<Value: Decodable>(_ script: String, _ argument: some Encodable) throws -> Value {
        let (process, output) = (Process(), Pipe())
        process.executableURL = URL(filePath: "/usr/bin/env")
        let prelude = "import base64, csv, io, json, sys\ngiven = json.loads(base64.b64decode(sys.argv[1]))\n"
        process.arguments = [
            "python3", "-c", prelude + script, try JSONEncoder().encode(argument).base64EncodedString(),
        ]
        process.standardOutput = output
        try process.run()
        return try JSONDecoder().decode(Value.self, from: output.fileHandleForReading.readDataToEndOfFile())
    }

    @Test(.needsPython) func everyDialectAndEncoding() throws {
        let rows = [
            ["id", "name", "text"], ["1", "老王面包店", "杭州, \"西湖\";\t|"], ["2", "Café Zoë", "a\r\nb\rc\nd"],
            ["3", "张婷 王喆 𠮷", ""],
        ]
        let script = """
            files = {}
            for encoding in 'utf-8 utf-8-sig utf-16 utf-16-le utf-16-be utf-32 gb18030'.split():
                for separator in ',;\\t|':
                    for end in ['\\r', '\\n', '\\r\\n']:
                        for quoting in [csv.QUOTE_MINIMAL, csv.QUOTE_ALL]:
                            for first in ['', 'sep=' + separator + end]:
                                text = io.StringIO(newline='')
                                writer = csv.writer(text, delimiter=separator, lineterminator=end, quoting=quoting)
                                writer.writerows(given)
                                name = repr((encoding, separator, end, quoting, first))
                                files[name] = list((first + text.getvalue()).encode(encoding))
            print(json.dumps(files))
            """
        let files: [String: [UInt8]] = try python(script, rows)
        #expect(files.count == 336)
        let unmarked = ["'utf-16-le'": "utf-16le", "'utf-16-be'": "UTF-16BE", "'gb18030'": "gb18030"]
        for (name, bytes) in files {
            let stated = unmarked.first { name.contains($0.key) }?.value
            #expect(read(bytes, stated: stated) == rows, "\(name)")
            if stated != nil { #expect(read(bytes)[0][0].hasSuffix("state its encoding, as in HINT"), "\(name)") }
        }
    }

    @Test(.needsPython) func otherEncodingsDoNotBecomeWrongNames() throws {
        let names = [
            ["latin-1", "Café Zoë"], ["latin-1", "Müller"], ["latin-1", "Grüße"], ["latin-1", "CONCEIÇÃO"],
            ["latin-1", "Conceição"], ["cp1252", "O’Brien"], ["big5", "老王麵包店"], ["big5", "陳大文"],
            ["big5", "台北富邦銀行"], ["shift_jis", "山田太郎"], ["euc_jp", "みずほ銀行"], ["cp1251", "Иван"],
            ["cp1251", "Сбербанк"], ["gb18030", "王喆"], ["euc_kr", "김민준 이서연 박지훈 국민은행"],
        ]
        let files: [[UInt8]] = try python(
            "print(json.dumps([list(f'id,name\\n1,{name}\\n'.encode(encoding)) for encoding, name in given]))", names)
        for (name, bytes) in zip(names, files) {
            #expect(
                read(bytes)[0][0].hasPrefix("line 2: the text is not UTF-8 (Chinese Excel saves GB18030)"), "\(name)")
            let stated = name[0] == "latin-1" ? "ISO-8859-1" : name[0].replacing("euc_", with: "euc-")
            #expect(read(bytes, stated: stated).last == ["1", name[1]], "\(name)")
        }
        // These bytes are valid UTF-8 too.
        #expect(read(Array("a\n".utf8) + [0xD0, 0xBB, 0xCE, 0xB0], stated: "GBK") == [["a"], ["谢伟"]])
        #expect(read("\u{FEFF}a\n谢伟".utf8, stated: "GBK") == [["a"], ["谢伟"]], "the mark decides")
        for name in ["GBK//IGNORE", "", "klingon"] { #expect(read([0x61], stated: name)[0][0].contains("is unknown")) }
        let damaged = Array("id,name\n1,杭州银行\n2,杭州".utf8).dropLast()
        #expect(read(damaged)[0][0].hasPrefix("line 3: the text is not UTF-8"))
        #expect(read([0xFF, 0xFE, 0x61, 0, 0x0A, 0, 0x62])[0][0].hasPrefix("line 2: the text is not UTF-16LE"))
    }

    @Test(
        arguments: [
            ([0x50, 0x4B, 3, 4, 20, 0], "a workbook (.xlsx"), ([0xD0, 0xCF, 0x11, 0xE0, 0xA1], "a workbook (.xls)"),
            (Array("%PDF-1.7".utf8), "a PDF"), (Array("\u{FEFF}<html>".utf8), "XML or HTML"),
            (Array("{}".utf8), "JSON"),
            ([0x1F, 0x8B, 8], "compressed"),
        ] as [([UInt8], String)])
    func otherFormatsAreNamed(bytes: [UInt8], name: String) {
        #expect(read(bytes)[0][0].hasPrefix("line 1: the file is \(name)"))
    }

    @Test(arguments: [
        " ID ,Member ID\n7,x\n", ",id,member_id\n0,7,x\n1,,\n", ",Unnamed: 0,id,memberId\n0,0,7,x\n",
        "\"\",\"id\",\"member.id\"\n\"1\",7,\"x\"\n", "\"id\",\"memberId\"\n\"1\",7,\"x\"\n", "id;memberId;;\n7;x;;\n",
        "\"sep=;\"\r\nid;memberId\r\n7;x", "id,\tmemberId\n7,\tx", "Members,\n,\n2027\nid,memberId\n7,x",
        "[Draft] list\nid\tmemberId\n7\tx",
    ])
    func headersAndIndexColumns(text: String) { #expect(read(text.utf8) == [["id", "memberId"], ["7", "x"]]) }

    @Test func aRowAboveTheHeaderIsNamed() {
        #expect(read("7,x\nid,memberId\n8,y".utf8) == [["line 1: this line is above the header in line 2: remove it"]])
    }

    @Test func aRowThatBeginsLikeACommentIsKept() {
        let text = "# one, two\nid,memberId\n#114,a\n# a remark\n# a \"quote, and, more\n#N/A,b\n# resaved,\n"
        #expect(read(text.utf8, comments: .unlessRow) == [["id", "memberId"], ["#114", "a"], ["#N/A", "b"]])
        #expect(read(text.utf8, comments: .all) == [["id", "memberId"]])
    }

    @Test(arguments: ["#119,3002,\"Wang\" fraud,x", "#115,3002,7700001", "#1 Noodles, Ltd,7011,2,5"])
    func aFaultyRowThatBeginsLikeACommentIsRefused(row: String) {
        let lines = read("id,memberId,c,d\n#2027-01-08, Wang\n\(row)\n".utf8, comments: .unlessRow)
        #expect(lines.count == 1 && lines[0].count == 1 && lines[0][0].hasPrefix("line 3"), "\(lines)")
    }

    @Test func anIndexColumnMayBeCalledLikeAComment() {
        #expect(read("#,id,memberId\n1,7,a\n".utf8, comments: .unlessRow) == [["id", "memberId"], ["7", "a"]])
    }

    @Test func linesAndFilesHaveLimits() {
        let wide = (1...900).map { "c\($0)" }.joined(separator: ",") + String(repeating: "\n", count: 7_000)
        #expect(read(wide.utf8) == [["line 1: such a file has at most 6,000,000 fields"]])
        let (commas, long) = (String(repeating: ",", count: 100_000), String(repeating: "x", count: 100_000))
        #expect(read("a,b\n\(commas)\n".utf8) == [["line 2, column 1001: a line has at most 1000 fields"]])
        #expect(read("a,b\n1,\(long)\n".utf8) == [["line 2, column 1: a line has at most 64 KiB"]])
        #expect(read(repeatElement(0x0A, count: 1_000_001)) == [["line 1: such a file has at most 1,000,000 lines"]])
        #expect(read(("a,b\n" + String(repeating: "1\n", count: 5_000)).utf8)[0].count == CSVTable.mostErrors)
        let endless = #expect(throws: InputFile.Unreadable.self) { try InputFile("/dev/zero", limit: .settings) }
        #expect(endless?.reason.hasSuffix("at most 4 MiB") == true)
    }

    @Test func spoiltIdentifiers() {
        let spoilt = [
            "87654321.0", "1,0", "12.00", "#N/A", "#REF!", "#NAME?", "#DIV/0!", "####", "Err:502", "nan", "NaN", "<NA>",
            "NULL", "=\"0012\"", "6.2E+18", "1e+16", "6222020200112230000", "8.7654321E7", "87654322.000",
            "87,654,323", "87,654,323.00", "NaT", "#NV",
        ]
        for text in spoilt { #expect(text.spoilage != nil && ("'" + text).spoilage == nil, "\(text)") }
        for text in [
            "0012.345.670", "12.5", "#114", "DE89 3704", "6222020200112230001", "nancy", "1.0.0", "12E4", "7.10",
        ] {
            #expect(text.spoilage == nil, "\(text)")
        }
    }

    @Test func anotherProgramsFormulasAreEscapedInAnyPieces() {
        let text = Array("a,=b\r\n=1+1,\"@x,\"\"y\n\"\n-5,-1e-05\n,\" -x\"\n".utf8)
        for cut in text.indices {
            var filter = CSVFormulaFilter()
            let output = filter.filtered(Array(text[..<cut])) + filter.filtered(Array(text[cut...]))
            #expect(String(decoding: output, as: UTF8.self) == "a,'=b\r\n'=1+1,\"'@x,\"\"y\n\"\n-5,-1e-05\n,\"' -x\"\n")
        }
    }

    @Test func jsonMayHaveAByteOrderMark() throws {
        #expect(try JSON.decode([String: Int].self, from: "\u{FEFF}{\"a\":1}".utf8) == ["a": 1])
    }

    @Test func aFieldWithoutAColumnIsNeverDropped() {
        #expect(read("id,a,\n7,1,234\n".utf8) == [["line 2, column 5: the header has no name for this field"]])
        #expect(read("\"id\",\"a\"\r7,1,234\r".utf8) == [["line 2, column 3: 3 fields where the header has 2"]])
        let trailing = read("\"id\",\"a\"\n\"7\",\"1\",\n".utf8)
        #expect(trailing == [["line 2, column 5: 3 fields where the header has 2"]], "these are no row names")
    }

    @Test func formulasAreEscapedAndNumbersAreNot() {
        let fields = ["=1+1", "+1", "-1+1", "@A1", "\t=1", "\r=1", " =1", "'=1", "-52.00", "'a", "a=b"]
        var file = CSVWriter(["a"])
        file.append(fields)
        #expect(file.text == "a\n'=1+1,'+1,'-1+1,'@A1,\"'\t=1\",\"'\r=1\",' =1,''=1,-52.00,'a,a=b\n")
    }

    private static let pieces = [
        "a", "1", "\"", ",", ";", "\t", "\n", "\r", " ", "#", "'", "=", "-", "杭", "\u{301}", "\u{FEFF}",
    ]

    private func randomText(upTo count: UInt64, _ random: inout SeededRandom) -> String {
        (0..<random.below(count + 1)).map { _ in Self.pieces.randomElement(using: &random)! }.joined()
    }

    @Test(.needsPython) func whatWeWriteComesBackAndPythonReadsItToo() throws {
        var random = SeededRandom(seed: 1)
        let rows = (0..<1_000).map { _ in (0..<3).map { _ in randomText(upTo: 4, &random) } + ["x"] }
        var file = CSVWriter(["a", "b", "c", "d"], forSpreadsheet: true)
        for row in rows { file.append(row) }
        #expect(Array(read(file.bytes).dropFirst()) == rows)
        let script = """
            text = base64.b64decode(given).decode('utf-8-sig')
            rows = csv.reader(io.StringIO(text, newline=''))
            print(json.dumps([[list(field.encode()) for field in row] for row in rows][1:]))
            """
        let theirs: [[[UInt8]]] = try python(script, Data(file.bytes))
        #expect(theirs.count == rows.count)
        for (their, our) in zip(theirs.joined(), rows.joined()) {
            #expect(their == Array(our.utf8) || their == [0x27] + our.utf8)
            let first = their.first { $0 != 0x20 }
            #expect(first != UInt8(ascii: "=") && (first != UInt8(ascii: "-") || Int(our.filter { $0 != " " }) != nil))
        }
    }

    /// Python's reader is the model. It does not trim fields, so these texts have no spaces.
    @Test(.needsPython) func randomTextsAreReadAsPythonReadsThem() throws {
        var random = SeededRandom(seed: 2)
        let pieces = ["a", "b", "\"", "\"", ",", ",", "\r", "\n", ";", "杭"]
        let texts = (0..<2_000).map { _ in
            "a,b\n" + (0..<random.below(12)).map { _ in pieces.randomElement(using: &random)! }.joined()
        }
        let script = """
            def read(text):
                try:
                    return [row for row in csv.reader(io.StringIO(text, newline=''), strict=True) if any(row)]
                except csv.Error:
                    return None
            print(json.dumps([read(text) for text in given]))
            """
        let expected: [[[String]]?] = try python(script, texts)
        for (text, rows) in zip(texts, expected) {
            let ours = CSVLines.read(Array(text.utf8)) { lines -> [[String]]? in
                var rows: [[String]] = []
                while lines.advance() {
                    guard lines.error == nil else { return nil }
                    rows.append(lines.texts)
                }
                return rows
            }
            #expect(ours == rows, "\(text.debugDescription)")
        }
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func noBytesCrashTheReader(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let starts: [[UInt8]] = [[], [], [0xFF, 0xFE], [0xFE, 0xFF], [0xEF, 0xBB, 0xBF], Array("sep=".utf8)]
        for _ in 0..<2_000 {
            var bytes = starts.randomElement(using: &random)! + randomText(upTo: 20, &random).utf8
            for _ in 0..<random.below(3) {
                bytes.insert(UInt8(random.below(256)), at: Int(random.below(UInt64(bytes.count + 1))))
            }
            var errors: [FileError] = []
            let table = CSVTable(
                utf8: (try? TextEncoding.utf8(bytes)) ?? bytes, known: ["a", "1"],
                comments: seed > 2 ? .unlessRow : .none, errors: &errors)
            #expect(table.rows.allSatisfy { $0.count == table.columns.names.count }, "\(bytes)")
        }
    }
}
