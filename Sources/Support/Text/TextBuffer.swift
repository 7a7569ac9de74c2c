/// UTF-8 that is put together from many short pieces. An array would check its owners for each of them.
@usableFromInline package struct TextBuffer: ~Copyable {
    @usableFromInline var start: UnsafeMutablePointer<UInt8>
    @usableFromInline var capacity: Int
    @usableFromInline var count = 0

    package init(capacity: Int) {
        self.capacity = capacity
        start = .allocate(capacity: capacity)
    }

    deinit { start.deallocate() }

    @inlinable package var last: UInt8? { count == 0 ? nil : start[count - 1] }

    package consuming func finish<Result>(_ body: (UnsafeBufferPointer<UInt8>) -> Result) -> Result {
        body(UnsafeBufferPointer(start: start, count: count))
    }

    @inlinable @inline(__always) package mutating func put(_ bytes: UnsafeBufferPointer<UInt8>) {
        guard let first = bytes.baseAddress else { return }
        if count + bytes.count > capacity { grow(by: bytes.count) }
        (start + count).initialize(from: first, count: bytes.count)
        count += bytes.count
    }

    @inlinable @inline(__always) package mutating func put(_ text: StaticString) {
        put(UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    @inlinable package mutating func put(text: String) {
        var text = text
        text.withUTF8 { put($0) }
    }

    /// - Parameter escape: what stands for a byte that `needsEscape`.
    @inlinable @inline(__always) package mutating func put(
        text: String, needsEscape: (UInt8) -> Bool, escape: (UInt8, inout TextBuffer) -> Void
    ) {
        var text = text
        text.withUTF8 { bytes in
            var done = 0
            for at in bytes.indices where needsEscape(bytes[at]) {
                put(UnsafeBufferPointer(rebasing: bytes[done..<at]))
                escape(bytes[at], &self)
                done = at + 1
            }
            put(UnsafeBufferPointer(rebasing: bytes[done...]))
        }
    }

    /// - Parameter width: with leading zeros up to so many digits.
    @inlinable package mutating func put(number: UInt64, width: Int = 1) {
        let length = number.length(radix: 10, atLeast: width)
        if count + length > capacity { grow(by: length) }
        number.writeDigits(radix: 10, to: UnsafeMutableBufferPointer(start: start + count, count: length))
        count += length
    }

    @usableFromInline mutating func grow(by more: Int) {
        capacity = 2 * capacity + more
        let larger = UnsafeMutablePointer<UInt8>.allocate(capacity: capacity)
        larger.initialize(from: start, count: count)
        start.deallocate()
        start = larger
    }
}
