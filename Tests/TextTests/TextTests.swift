import SuanpanClearingModel
import SuanpanText
import Testing

struct NumberTests {
    @Test func decimals() {
        #expect(
            [Fixed(1.5), Fixed(0.0004), Fixed(2.9996), Fixed(-1), Fixed(7.1, 2)].description
                == "[1.500, 0.000, 3.000, 0.000, 7.10]")
        #expect(12.345.rounded(places: 1) == 12.3 && 12.5.rounded(places: 0) == 13)
    }

    @Test func zerosInFront() {
        #expect(7.zeroPadded(3) == "007" && 1_234.zeroPadded(3) == "1234" && UInt8(10).zeroPadded(2, radix: 16) == "0a")
    }

    @Test func commasBetweenThousands() {
        #expect(
            [0, 999, 1_000, 14_870, 1_234_567, -1_000, -100].map(\.grouped)
                == ["0", "999", "1,000", "14,870", "1,234,567", "-1,000", "-100"])
    }

    @Test func nounsWithNumbers() {
        #expect([0, 1, 14_870].map { $0.counted("payment") } == ["0 payments", "1 payment", "14,870 payments"])
    }

    @Test(arguments: [0, 7, 10, 1_234, UInt64.max])
    func digitsInABuffer(number: UInt64) {
        var bytes: [UInt8] = []
        for width in [1, 3, 20] {
            bytes.removeAll()
            bytes.append(number: number, width: width)
            #expect(String(decoding: bytes, as: UTF8.self) == number.zeroPadded(width))
        }
    }
}

struct ShellWordTests {
    @Test func whatAShellWouldSplitIsQuoted() {
        #expect("/tmp/算盘-1".shellWord == "/tmp/算盘-1")
        #expect("my cluster".shellWord == "\"my cluster\"")
        #expect("a\"$b".shellWord == "\"a\\\"\\$b\"")
        #expect("".shellWord == "\"\"")
    }
}

struct TimeTests {
    @Test func dateAndTimeOfDay() {
        let time = WallTime(milliseconds: 1_797_624_311_177)
        #expect(time.date == "2026-12-18" && time.timeOfDay == "20:05:11.177")
        #expect(time.minute == "2026-12-18 20:05 UTC")
        #expect(time.stamp == "2026-12-18-200511")
        #expect(WallTime.zero.date == "1970-01-01" && WallTime.zero.timeOfDay == "00:00:00.000")
        #expect(hoursAndMinutes(65) == "01:05")
    }
}

struct TableTests {
    @Test func wideCharactersTakeTwoColumns() {
        let table = Table(["city", "node"], rows: [["北京", "1"], ["Wuhan", "2"]])
        #expect(table.text == "city   node\n北京      1\nWuhan     2\n")
        let long = Table(["name", "id"], rows: [[String(repeating: "银", count: 40), "1"]]).shortening(column: 0)
        #expect(long.text.hasSuffix("\n" + String(repeating: "银", count: 37) + "…   1\n"))
    }

    @Test func numbersStandToTheRight() {
        let table = Table(["node", "city"], rows: [["1", "Beijing"], ["12", "Wuhan"]])
        #expect(table.text == "node  city\n   1  Beijing\n  12  Wuhan\n")
    }

    @Test func namesOfDigitsStandToTheLeft() {
        let table = Table(["node", "authority"], rows: [["1", "12345678"]], left: [1])
        #expect(table.text == "node  authority\n   1  12345678\n")
    }

    @Test func withoutAHeader() {
        let rows = [["verdict", "valid"], ["payments", "12"]]
        #expect(Table(rows: rows).text == "verdict   valid\npayments  12\n")
        #expect(Table(rows: rows, right: [1]).text == "verdict   valid\npayments     12\n")
        #expect(Table(rows: []).text == "" && Table(["a", "b"], rows: []).text == "a  b\n")
    }
}

struct LineTests {
    @Test func wordsAreNeverBroken() {
        let long = String(repeating: "x", count: 90)
        let half = String(repeating: "y", count: 39)
        let lines = ["a", "b c", long, half, half, "d"].wrapped(indent: "  ")
        #expect(lines == ["a b c", "  \(long)", "  \(half)", "  \(half) d"])
        // The last of 80 columns stays free.
        #expect([half, half].wrapped(indent: "") == ["\(half) \(half)"])
        #expect([half, half + "y"].wrapped(indent: "").count == 2)
        #expect([String]().wrapped(indent: "").isEmpty)
    }

    @Test(arguments: [
        (
            "17-1-20261123-42  accepted in shard 3, index 5",
            """
            17-1-20261123-42  accepted in shard 3,
                index 5
            """
        ),
        // A command that is pasted must be in one piece. An apostrophe does not begin one.
        (
            "node 2's disk is full: 'suanpan cluster restart 2 --dir /tmp/x' starts it again",
            """
            node 2's disk is full:
                'suanpan cluster restart 2 --dir /tmp/x'
                starts it again
            """
        ),
        (
            "  to continue: suanpan cluster restart 1,2,3; or wait a little",
            """
              to continue:
                  suanpan cluster restart 1,2,3; or
                  wait a little
            """
        ),
        (
            "Usage: suanpan kill [--dir <dir>] <target> [--force]",
            """
            Usage: suanpan kill [--dir <dir>]
                <target> [--force]
            """
        ),
    ])
    func longLinesBreakBetweenWords(text: String, lines: String) {
        #expect(text.wrapped(columns: 40) == lines)
        #expect((text + "\n").wrapped(columns: 100) == text + "\n")
    }

    @Test(arguments: [
        "node  city      state    leads      port of the node",
        #"{"id": "17-1-20261123-42", "outcome": "accepted"}"#,
        // A colour takes no columns.
        "\u{1b}[31mdown\u{1b}[0m: this line has 38 visible letters",
    ])
    func tablesAndJSONStayAsTheyAre(text: String) { #expect(text.wrapped(columns: 40) == text) }

    @Test func onlyWholeWordsHaveAColour() {
        let text = "down: node 2 stopped\nunstopped none"
        #expect(
            text.coloured(["down": .red, "stopped": .yellow, "none": .red])
                == "\u{1b}[31mdown\u{1b}[0m: node 2 \u{1b}[33mstopped\u{1b}[0m\nunstopped \u{1b}[31mnone\u{1b}[0m")
        #expect(text.coloured([:]) == text)
    }
}
