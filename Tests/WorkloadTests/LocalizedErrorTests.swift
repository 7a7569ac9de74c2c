import Foundation
import SuanpanClearingModel
import SuanpanClient
import SuanpanWire
import Testing

struct LocalizedErrorTests {
    @Test func anErrorOfTheLibrarySaysWhatIsWrong() {
        let texts: [(error: any Error, text: String)] = [
            (ClientError.misconfigured("no certificate"), "no certificate"),
            (ClientError.outcomeUnknown(.cancelled), "cancelled; the request may have been carried out"),
            (RefusalCode.diskFull, "refused: disk full"),
            (RecordError.malformed, "the record contradicts itself"),
            (ProfileError.codePrefix, "a code prefix has two digits, from 10 to 99"),
            (DirectoryError.amountTooLarge, "the amount is above what the cluster can hold"),
            (FrameError.unknownType(99), "unknown frame type 99"),
            (WireError.trailingBytes(3), "3 bytes follow the last field"),
        ]
        for (error, text) in texts { #expect(error.localizedDescription == text) }
    }
}
