import CSuanpanPlatform
import FoundationEssentials
import Glibc
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanText

/// The file `cases.json`: an array of all cases, in the order of their numbers. Only the wanted cases are decoded.
///
/// `JSON.bytes` sorts keys, and escapes the quotes in a string. So `opening` begins each case, and is nowhere else.
struct CaseFile {
    /// A decoded case, and the offsets of its JSON.
    typealias Entry = (range: Range<Int>, value: Case)

    static let name: String = "cases.json"
    private static let opening: String = #"{"account":""#

    private let folder: ArchiveFolder
    private var bytes: Data
    /// Whether the archive was ever checked.
    let exists: Bool
    /// Whether `bytes` were made anew from all decoded cases, and so are sorted and in our layout.
    private var isNormalised: Bool = false

    /// A sign that the file is not as we write it. `read` then repeats its `body` with the normalised file.
    private struct ForeignLayout: Error {}

    /// Passes the file to `body`. If another program has formatted or sorted it, all its cases are decoded first.
    static func read<Value>(in folder: ArchiveFolder, _ body: (CaseFile) throws -> Value) throws -> Value {
        var file: CaseFile = CaseFile(folder: folder, bytes: Data("[]\n".utf8), exists: FileStore.exists(folder[name]))
        guard file.exists else { return try body(file) }
        if let mapped = try? Data(contentsOf: URL(filePath: folder[name]), options: .alwaysMapped) {
            file.bytes = mapped
            let isFramed: Bool = file.start(from: 0) == 1 && mapped.suffix(3).elementsEqual("}]\n".utf8)
            do { if isFramed { return try body(file) } } catch is ForeignLayout {}
        }
        let all: [Case] = try folder.load([Case].self, from: name) ?? []
        file.bytes = Data(JSON.bytes(all.sorted { $0.number < $1.number }) + [UInt8(ascii: "\n")])
        file.isNormalised = true
        return try body(file)
    }

    /// The offset of the array's closing bracket.
    private var end: Int { bytes.count - 2 }

    /// The offset of the first case from `offset` on; `nil` = there is none.
    private func start(from offset: Int) -> Int? { find(Self.opening, in: offset..<bytes.count) }

    private func find(_ text: String, in range: Range<Int>) -> Int? {
        bytes.withUnsafeBytes { all in
            guard let base = all.baseAddress else { return nil }
            return memmem(base + range.lowerBound, range.count, text, text.utf8.count).map { base.distance(to: $0) }
        }
    }

    private func range(at start: Int) -> Range<Int> { start..<(self.start(from: start + 1).map { $0 - 1 } ?? end) }

    private var ranges: [Range<Int>] {
        var all: [Range<Int>] = []
        while let next = start(from: all.last?.upperBound ?? 0) { all.append(range(at: next)) }
        return all
    }

    private func entry(in range: Range<Int>) throws -> Entry {
        if let value = try? JSON.decode(Case.self, from: bytes[range]) { return (range, value) }
        throw ForeignLayout()
    }

    /// A binary search for the last case up to this number.
    private func last(upTo number: Int) throws -> Entry? {
        var found: Entry?
        var unsearched: Range<Int> = 0..<end
        while !unsearched.isEmpty {
            let middle: Int = (unsearched.lowerBound + unsearched.upperBound) / 2
            let next: Entry? = try start(from: middle).flatMap {
                unsearched.contains($0) ? try entry(in: range(at: $0)) : nil
            }
            if let next, next.value.number <= number {
                found = next
                unsearched = unsearched.clamped(to: next.range.upperBound..<end)
            } else {
                unsearched = unsearched.lowerBound..<middle
            }
        }
        return found
    }

    func entry(_ number: Int) throws -> Entry {
        if let found = try last(upTo: number), found.value.number == number { return found }
        if !isNormalised, number > 0, number <= ranges.count { throw ForeignLayout() }
        throw Failure(.notFound, "there is no case \(number): see 'suanpan oversight case list'")
    }

    var lastNumber: Int {
        get throws {
            let number: Int = try last(upTo: .max)?.value.number ?? 0
            guard isNormalised || number == ranges.count else { throw ForeignLayout() }
            return number
        }
    }

    /// The cases of some accounts, in the order of their numbers; `nil` = of all accounts.
    func entries(of accounts: Set<String>? = nil) throws -> [Entry] {
        func account(in range: Range<Int>) -> String {
            let rest: Data = bytes[range].dropFirst(Self.opening.utf8.count)
            return String(decoding: rest.prefix { $0 != UInt8(ascii: "\"") }, as: UTF8.self)
        }
        return try ranges.filter { accounts?.contains(account(in: $0)) ?? true }.map(entry(in:))
    }

    /// The ids of the payments that were in no complete window at the last check.
    func provisionalPayments() throws -> [String] {
        try ranges.filter { find(#""isProvisional":true"#, in: $0) != nil }
            .flatMap { try entry(in: $0).value.payments.filter(\.isProvisional).map(\.id) }
    }

    /// Stores `cases` in place of `entries`, and appends those that are beyond their count.
    func replace(_ entries: [Entry], with cases: [Case]) throws {
        guard !exists || entries.map(\.value) != cases else { return }
        var text: [UInt8] = []
        var copied: Int = 0
        func copy(to offset: Int) { bytes.withUnsafeBytes { text += $0[copied..<offset] } }
        for (old, new) in zip(entries, cases) where old.value != new {
            copy(to: old.range.lowerBound)
            text += JSON.bytes(new)
            copied = old.range.upperBound
        }
        copy(to: end)
        for new in cases.dropFirst(entries.count) {
            text += (text.count > 1 ? [UInt8(ascii: ",")] : []) + JSON.bytes(new)
        }
        try folder.replace(Self.name, with: text + Array("]\n".utf8))
    }
}
