import SuanpanAudit
import SuanpanFileFormats

/// Lets the audit's readers use a simulated disk as a data directory.
final class DiskFiles: DataFiles {
    let disk: any DiskView
    private var last: (text: String, name: FileName)?
    /// The names of all segments at the last `refresh`.
    private(set) var names: [String] = []

    init(_ disk: any DiskView) { self.disk = disk }

    var isHarmed: Bool { disk.isHarmed }

    func refresh() { names = disk.names.compactMap { if case .segment = $0 { $0.description } else { nil } } }

    func contents(of name: String) -> UnsafeRawBufferPointer? { parsed(name).flatMap(disk.contents) }

    private func parsed(_ text: String) -> FileName? {
        if let last, last.text == text { return last.name }
        guard let name = FileName(text) else { return nil }
        last = (text, name)
        return name
    }
}
