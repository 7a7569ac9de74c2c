import SuanpanClearingModel

/// A value that writes itself to bytes and reads itself from them.
public protocol WireValue: Sendable {
    func encode(into writer: inout WireWriter)
    /// Reads one value. Other bytes may follow it.
    init(decoding reader: inout WireReader) throws(WireError)
}

extension WireValue {
    /// Reads a value that fills `bytes`. Bytes after it are an error.
    @inlinable
    public static func decode(_ bytes: UnsafeRawBufferPointer) throws(WireError) -> Self {
        try decode(bytes, version: .lowestSpoken)
    }

    /// The same, for the body of a frame whose layout may depend on its version.
    @inlinable
    public static func decode(_ bytes: UnsafeRawBufferPointer, version: ClusterVersion) throws(WireError) -> Self {
        var reader = WireReader(bytes, version: version)
        let value = try Self(decoding: &reader)
        try reader.expectEnd()
        return value
    }

    public static func decode(_ bytes: [UInt8]) throws(WireError) -> Self {
        try bytes.withUnsafeBufferPointer { bytes throws(WireError) in try decode(UnsafeRawBufferPointer(bytes)) }
    }
}

/// A struct with one list of its fields, `fields`. The same list writes the fields and reads them:
///
///     public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
///         try coder.field(&shard)
///         try coder.field(&status, "snapshot status")
///         try coder.list(&rows, "position rows", atMost: Self.maximumRows)
///     }
///
/// Payments and Raft messages have code of their own, which writes and reads the records without copying them first.
public protocol WireStruct: WireValue {
    /// Any value of the type. Reading starts from it and replaces every field.
    static var blank: Self { get }
    /// Passes each field to `coder`, in the order of the bytes.
    mutating func fields(_ coder: inout some FieldCoder) throws(WireError)
}

extension WireStruct {
    @inlinable
    public func encode(into writer: inout WireWriter) {
        var value = self
        do { try value.fields(&writer) } catch { preconditionFailure("only reading throws: \(error)") }
    }

    @inlinable
    public init(decoding reader: inout WireReader) throws(WireError) {
        self = .blank
        try fields(&reader)
    }
}

/// Takes the fields of a `WireStruct`. `WireWriter` appends them. `WireReader` replaces them, and only `WireReader`
/// throws.
public protocol FieldCoder {
    var isReading: Bool { get }
    /// The version of the frame. A field that a later version has added is passed only from that version on.
    var version: ClusterVersion { get }
    mutating func field<T: FixedWidthInteger & BitwiseCopyable>(_ value: inout T) throws(WireError)
    mutating func field<V: WireValue>(_ value: inout V) throws(WireError)
    /// `count` values. The format has their number elsewhere.
    mutating func values<V: WireValue>(_ values: inout [V], count: Int) throws(WireError)
}

extension WireWriter: FieldCoder {
    @inlinable public var isReading: Bool { false }
    @inlinable public mutating func field<T: FixedWidthInteger & BitwiseCopyable>(_ value: inout T) { integer(value) }
    @inlinable public mutating func field<V: WireValue>(_ value: inout V) { value.encode(into: &self) }
    @inlinable
    public mutating func values<V: WireValue>(_ values: inout [V], count: Int) {
        for value in values { value.encode(into: &self) }
    }
}

extension WireReader: FieldCoder {
    @inlinable public var isReading: Bool { true }
    @inlinable
    public mutating func field<T: FixedWidthInteger & BitwiseCopyable>(_ value: inout T) throws(WireError) {
        value = try integer(T.self)
    }
    @inlinable
    public mutating func field<V: WireValue>(_ value: inout V) throws(WireError) { value = try V(decoding: &self) }
    @inlinable
    public mutating func values<V: WireValue>(_ values: inout [V], count: Int) throws(WireError) {
        values = []
        guard count > 0 else { return }
        // Every value has at least one byte, so a wrong count cannot reserve much memory.
        values.reserveCapacity(min(count, left))
        for _ in 0..<count { values.append(try V(decoding: &self)) }
    }
}

extension FieldCoder {
    /// Throws an error that names `field` if a value that was read breaks a rule of the format.
    @inlinable
    public func check(
        _ isValid: @autoclosure () -> Bool, _ field: StaticString, _ value: @autoclosure () -> some BinaryInteger
    ) throws(WireError) {
        if isReading, !isValid() { throw .invalid(field: field, value: UInt64(truncatingIfNeeded: value())) }
    }

    @inlinable
    public mutating func field<I: Identifier>(_ value: inout I) throws(WireError) {
        var raw = value.rawValue
        try field(&raw)
        value = I(rawValue: raw)
    }

    /// The raw value of an enum. A raw value without a case is an error that names the field.
    @inlinable
    public mutating func field<E: RawRepresentable>(
        _ value: inout E, _ name: StaticString
    ) throws(WireError) where E.RawValue: FixedWidthInteger & BitwiseCopyable {
        var raw = value.rawValue
        try field(&raw)
        guard let known = E(rawValue: raw) else { throw .invalid(field: name, value: UInt64(truncatingIfNeeded: raw)) }
        value = known
    }

    /// One byte: 0 or 1.
    @inlinable
    public mutating func field(_ value: inout Bool, _ name: StaticString) throws(WireError) {
        var raw: UInt8 = value ? 1 : 0
        try field(&raw)
        try check(raw <= 1, name, raw)
        value = raw == 1
    }

    /// An id that is never 0. In the bytes 0 means `nil`.
    @inlinable
    public mutating func field<I: Identifier>(_ value: inout I?) throws(WireError) {
        var raw = value?.rawValue ?? 0
        try field(&raw)
        value = raw == 0 ? nil : I(rawValue: raw)
    }

    /// `count` reserved bytes. They must be zero.
    @inlinable
    public mutating func zeros(_ count: Int, _ name: StaticString) throws(WireError) {
        for _ in 0..<count {
            var byte: UInt8 = 0
            try field(&byte)
            try check(byte == 0, name, byte)
        }
    }

    /// A number that has the width of `T` in the bytes.
    @inlinable
    public mutating func count<T: FixedWidthInteger & BitwiseCopyable>(
        _ value: inout Int, as _: T.Type = UInt32.self, _ name: StaticString, atMost limit: Int
    ) throws(WireError) {
        var raw = T(value)
        try field(&raw)
        try check(raw <= limit, name, raw)
        value = Int(raw)
    }

    /// The number of values, with the width of `T`, and then the values.
    @inlinable
    public mutating func list<V: WireValue, T: FixedWidthInteger & BitwiseCopyable>(
        _ values: inout [V], countAs _: T.Type = UInt32.self, _ name: StaticString, atMost limit: Int
    ) throws(WireError) {
        var count = values.count
        try self.count(&count, as: T.self, name, atMost: limit)
        try self.values(&values, count: count)
    }

    /// The number of ids, with the width of `T`, and then the ids.
    @inlinable
    public mutating func ids<I: Identifier, T: FixedWidthInteger & BitwiseCopyable>(
        _ ids: inout [I], countAs _: T.Type = UInt32.self, _ name: StaticString, atMost limit: Int
    ) throws(WireError) {
        var count = ids.count
        try self.count(&count, as: T.self, name, atMost: limit)
        if isReading { ids = count == 0 ? [] : Array(repeating: .zero, count: count) }
        for position in ids.indices { try field(&ids[position]) }
    }
}

/// A 16-bit length, then UTF-8 text. Only the first 65,535 bytes are written.
extension String: WireValue {
    public func encode(into writer: inout WireWriter) { writer.text(self) }
    public init(decoding reader: inout WireReader) throws(WireError) { self = try reader.text() }
}
