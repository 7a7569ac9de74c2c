import SuanpanClearingModel
import SuanpanWire

/// An exchange in the provider's file. 0 stands for `nil`.
extension Exchange {
    private static let format: UInt8 = 1

    package var bytes: [UInt8] {
        var writer = WireWriter()
        func write(_ value: some BitwiseCopyable) { withUnsafeBytes(of: value) { writer.raw($0) } }
        func write(record: Instruction?) {
            writer.u8(record == nil ? 0 : 1)
            record?.withBytes { writer.raw($0) }
        }
        write(Self.format)
        for word in [id.parties, id.dayAndSequence, due?.rawValue, since?.rawValue] { write(word ?? 0) }
        write(closed)
        for word in [passedOn.position, passedOn.sum] { write(word) }
        for byte in [declineReason?.rawValue, blocker?.rawValue, tries] { write(byte ?? 0) }
        for leg in [sourceLeg, destinationLeg] {
            write(record: leg?.payment)
            guard let leg else { continue }
            write(leg.outcome?.rawValue ?? 0)
            for word in [leg.decidedAt.rawValue, leg.refunded, leg.counted] { write(word) }
            write(leg.refundDay.rawValue)
        }
        write(record: repayment?.record)
        if let repayment {
            for word in [repayment.cause.parties, repayment.cause.dayAndSequence, repayment.attempt] { write(word) }
            write(repayment.rejection?.rawValue ?? 0)
            write(repayment.nextDay.rawValue)
        }
        return writer.bytes
    }

    package init(bytes: UnsafeRawBufferPointer) throws {
        var reader = WireReader(bytes)
        func id() throws -> TransactionID {
            var id = TransactionID.none
            (id.parties, id.dayAndSequence) = try (reader.u64(), reader.u64())
            return id
        }
        func time() throws -> WallTime? { try [reader.u64()].first { $0 != 0 }.map(WallTime.init(rawValue:)) }
        func outcome() throws -> Outcome? { Outcome(rawValue: try reader.u8()) }
        func record() throws -> Instruction? {
            try reader.u8() == 0 ? nil : reader.raw(Instruction.size).loadUnaligned(as: Instruction.self)
        }
        func leg() throws -> Leg? {
            try record().map {
                try Leg(
                    payment: $0, outcome: outcome(), decidedAt: reader.id(), refunded: reader.u64(),
                    counted: reader.u64(), refundDay: reader.id())
            }
        }
        let format = try reader.u8()
        guard format == Self.format else { throw WireError.invalid(field: "exchange format", value: UInt64(format)) }
        self.init(try id())
        due = try time()
        since = try time()
        closed = try Int64(bitPattern: reader.u64())
        passedOn = try (reader.u64(), reader.u64())
        declineReason = try outcome()
        blocker = try Blocker(rawValue: reader.u8())
        tries = try reader.u8()
        sourceLeg = try leg()
        destinationLeg = try leg()
        repayment = try record().map {
            try Repayment(record: $0, cause: id(), attempt: reader.u64(), rejection: outcome(), nextDay: reader.id())
        }
        try reader.expectEnd()
    }
}
