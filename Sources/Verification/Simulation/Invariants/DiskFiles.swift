import Audit
import LogStore

/// Lets the audit's readers use a simulated disk as a data directory.
final class DiskFiles: DataFiles {
    private let disk: any DiskView
    private var last: (text: String, name: FileName)?
    /// The names of all segments at the last `refresh`.
    private(set) var names: [String] = []

    init(_ disk: any DiskView) { self.disk = disk }

    var isHarmed: Bool { disk.isHarmed }

    func refresh() { names = disk.names.compactMap { if case .segment = $0 { $0.description } else { nil } } }

    func size(of name: String) -> Int? {
        guard let name = parsed(name) else { return nil }
        let count = disk.contents(name)?.count ?? disk.bytes(name).count
        return count > 0 ? count : nil
    }

    func contents(of name: String) -> UnsafeRawBufferPointer? { parsed(name).flatMap { disk.contents($0) } }

    func read(_ name: String, _ offset: Int, into buffer: UnsafeMutableRawBufferPointer) -> Int {
        guard let name = parsed(name) else { return 0 }
        let bytes = disk.bytes(name).dropFirst(offset).prefix(buffer.count)
        buffer.copyBytes(from: bytes)
        return bytes.count
    }

    private func parsed(_ text: String) -> FileName? {
        if let last, last.text == text { return last.name }
        guard let name = FileName(text) else { return nil }
        last = (text, name)
        return name
    }
}
