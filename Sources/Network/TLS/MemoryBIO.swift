import CSuanpanOpenSSL

/// Supplies no password. Otherwise OpenSSL would prompt for one on the terminal.
let noPassword: @convention(c) (UnsafeMutablePointer<CChar>?, Int32, Int32, UnsafeMutableRawPointer?) -> Int32 =
    { _, _, _, _ in -1 }

/// A short-lived OpenSSL buffer (BIO) in memory, only for PEM.
final class MemoryBIO {
    let pointer: OpaquePointer

    /// The BIO has a copy of `text`.
    init(reading text: [UInt8]) throws(TLSError) {
        guard let pointer = BIO_new(BIO_s_mem()) else { throw .library() }
        self.pointer = pointer
        guard text.isEmpty || BIO_write(pointer, text, Int32(text.count)) == Int32(text.count) else { throw .library() }
    }

    deinit { BIO_free(pointer) }

    /// Reads all objects of one kind from a PEM text. There must be at least one.
    ///
    /// - Parameters:
    ///   - what: the name of the text, for the error.
    ///   - next: reads the next object. `nil` = there is none.
    static func all<Object>(
        _ kind: String, in pem: [UInt8], what: String, next: (OpaquePointer) -> Object?
    ) throws(TLSError) -> [Object] {
        let source = try MemoryBIO(reading: pem)
        var found: [Object] = []
        while let object = next(source.pointer) { found.append(object) }
        let code = ERR_peek_last_error()
        let atEnd = suanpan_error_library(code) == ERR_LIB_PEM && suanpan_error_reason(code) == PEM_R_NO_START_LINE
        let detail = TLSError.drainQueue()
        guard atEnd, !found.isEmpty else {
            throw .badMaterial(what: what, detail: atEnd ? "it contains no PEM \(kind)" : detail)
        }
        return found
    }

    static func written(_ body: (OpaquePointer) -> Int32) -> [UInt8] {
        guard let target = try? MemoryBIO(reading: []) else { preconditionFailure("out of memory") }
        precondition(body(target.pointer) == 1, "PEM could not be written")
        var bytes = [UInt8](repeating: 0, count: BIO_ctrl_pending(target.pointer))
        let count = BIO_read(target.pointer, &bytes, Int32(bytes.count))
        precondition(Int(count) == bytes.count)
        return bytes
    }
}
