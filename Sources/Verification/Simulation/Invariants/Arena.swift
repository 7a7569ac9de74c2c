/// Copies of the payloads of entries. Each copy keeps its address while the arena exists.
final class Arena {
    private var copies: [UnsafeMutableRawBufferPointer] = []

    deinit {
        for copy in copies { copy.deallocate() }
    }

    func keep(_ bytes: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        let copy = UnsafeMutableRawBufferPointer.allocate(byteCount: bytes.count, alignment: 8)
        copy.copyMemory(from: bytes)
        copies.append(copy)
        return UnsafeRawBufferPointer(copy)
    }
}
