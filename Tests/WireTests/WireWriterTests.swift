import SuanpanClearingModel
import SuanpanWire
import Testing

struct WireWriterTests {
    @Test("a writer and its copies have the bytes that an array would have", arguments: 1...10 as ClosedRange<UInt64>)
    func model(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var writer = WireWriter()
        var model: [UInt8] = []
        for _ in 0..<300 {
            let copy = random.below(2) == 0 ? (writer: writer, model: model) : nil
            let bytes = (0..<random.below(200)).map { _ in UInt8(random.below(256)) }
            switch random.below(7) {
            case 0:
                writer.u32(0x0403_0201)
                model += [1, 2, 3, 4]
            case 1:
                writer.zeros(bytes.count)
                model += bytes.map { _ in 0 }
            case 2:
                model.removeLast(min(bytes.count, model.count))
                writer.truncate(to: model.count)
            case 3:
                #expect(writer.take() == model)
                model = []
            case 4:
                writer.append(atMost: bytes.count + 9) { memory in
                    memory.copyBytes(from: bytes)
                    return bytes.count
                }
                model += bytes
            default:
                bytes.withUnsafeBytes { writer.raw($0) }
                model += bytes
            }
            #expect(writer.bytes == model && writer.count == model.count && copy?.writer.bytes == copy?.model)
        }
    }

    @Test("moved bytes keep their place in the output, whatever their writer does next", arguments: [0, 1_024, 1_025])
    func move(count: Int) {
        var output = OutputQueue()
        var lines = WireWriter()
        lines.zeros(count)
        output.write { $0.u8(1) }
        output.move(&lines)
        lines.u8(9)
        output.write { $0.u8(2) }
        #expect(output.byteCount == count + 2 && lines.bytes == [9])
        let sent = output.drain().flatMap { part -> [UInt8] in if case .bytes(let bytes) = part { bytes } else { [] } }
        #expect(sent == [1] + [UInt8](repeating: 0, count: count) + [2])
    }
}
