import ArgumentParser
import SuanpanCommandSupport
import SuanpanText

/// The result of a command. Scripts get its `Encodable` form, with money in minor units.
protocol Output: Encodable {
    /// For people: sentences or a table of at most 80 columns.
    var text: String { get }
}

struct OutputOptions: ParsableArguments {
    @Flag(help: "Print JSON.") var json = false

    func render(_ result: some Output) { render(result, text: result.text) }

    /// Prints a result whose text needs more than its JSON has, such as the names of participants.
    func render(_ result: some Encodable, text: @autoclosure () -> String) {
        if json { Terminal.out(lines: JSON.bytes(result) + [UInt8(ascii: "\n")]) } else { Terminal.say(text()) }
    }

    /// Prints a sentence besides the result. With `--json`, standard output has only the JSON.
    func remark(_ text: String) { json ? Terminal.note(text) : Terminal.say(text) }
}
