import LogStore

/// Read-only access to a node's simulated disk. It shows what the process would read now, synced or not.
package protocol DiskView: AnyObject {
    /// The files of the data directory, in a fixed order.
    var names: [FileName] { get }
    /// The whole contents; empty if the file does not exist.
    func bytes(_ name: FileName) -> [UInt8]
    /// The contents without a copy, valid until the disk changes. `nil` if that is not possible.
    func contents(_ name: FileName) -> UnsafeRawBufferPointer?
    /// Whether the disk has damage that a scan of its log cannot find: in a checkpoint, or where the device cannot
    /// read.
    var isHarmed: Bool { get }
}

extension DiskView {
    package var isHarmed: Bool { false }

    package func contents(_ name: FileName) -> UnsafeRawBufferPointer? { nil }
}
