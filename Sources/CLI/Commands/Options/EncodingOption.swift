import ArgumentParser
import SuanpanText

/// The option of the commands that read a user's CSV file.
struct EncodingOption: ParsableArguments {
    @Option(help: "The file's encoding, as in GB18030 (default: UTF-8, or what a byte order mark says).")
    var encoding: String?

    /// The file's text in UTF-8.
    func read(_ path: String, limit: InputFile.Limit = .table) throws(InputFile.Unreadable) -> [UInt8] {
        try InputFile(path, limit: limit).utf8(stated: encoding, hint: "--encoding GB18030")
    }
}
