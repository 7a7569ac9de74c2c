import SuanpanFileFormats

/// Read-only access to a node's simulated disk. It shows what the process would read now, synced or not.
package protocol DiskView: AnyObject {
    /// The files of the data directory, in a fixed order.
    var names: [FileName] { get }
    /// The contents without a copy, valid until the disk changes. `nil` if the file does not exist.
    func contents(_ name: FileName) -> UnsafeRawBufferPointer?
    /// Whether the disk has damage that a scan of its log cannot find: in a checkpoint, or where the device cannot
    /// read.
    var isHarmed: Bool { get }
}
