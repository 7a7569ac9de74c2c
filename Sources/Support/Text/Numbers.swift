extension BinaryInteger {
    /// The number's magnitude with zeros in front, up to a width: `7.zeroPadded(2)` is `07`.
    @inlinable @inline(__always) package func zeroPadded(_ width: Int, radix: Int = 10) -> String {
        let length = magnitude.length(radix: Magnitude(radix), atLeast: width)
        return String(unsafeUninitializedCapacity: length) { text in
            magnitude.writeDigits(radix: Magnitude(radix), to: UnsafeMutableBufferPointer(rebasing: text[..<length]))
            return length
        }
    }

    @inlinable @inline(__always) func length(radix: Self, atLeast width: Int) -> Int {
        var (rest, length) = (self, 1)
        while rest >= radix { (rest, length) = (rest / radix, length + 1) }
        return Swift.max(length, width)
    }

    /// Fills the whole buffer.
    @inlinable @inline(__always) func writeDigits(radix: Self, to text: UnsafeMutableBufferPointer<UInt8>) {
        var rest = self
        for at in text.indices.reversed() {
            let digit = UInt8(truncatingIfNeeded: rest % radix)
            text[at] = digit + (digit < 10 ? UInt8(ascii: "0") : UInt8(ascii: "a") - 10)
            rest /= radix
        }
    }

    /// The number with a comma between thousands: `14,870`.
    package var grouped: String {
        let digits = Array(String(magnitude))
        let text = digits.indices.map { index in
            index > 0 && (digits.count - index) % 3 == 0 ? ",\(digits[index])" : "\(digits[index])"
        }.joined()
        return self < 0 ? "-\(text)" : text
    }

    /// The number with a noun: `1 payment`, `2 payments`.
    package func counted(_ noun: String) -> String { "\(grouped) \(noun)\(self == 1 ? "" : "s")" }
}

extension [UInt8] {
    /// Appends the digits of a number, with zeros in front up to a width of at most 20. It makes no String, so it is
    /// for output with millions of numbers.
    package mutating func append(number: UInt64, width: Int = 1) {
        var rest = number
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 20) { digits in
            var first = 20
            repeat {
                first -= 1
                digits[first] = UInt8(ascii: "0") + UInt8(truncatingIfNeeded: rest % 10)
                rest /= 10
            } while rest > 0 || 20 - first < width
            append(contentsOf: UnsafeBufferPointer(rebasing: digits[first..<20]))
        }
    }
}

extension Double {
    /// The nearest number with so many decimals.
    package func rounded(places: Int) -> Double {
        let factor = (0..<places).reduce(1.0) { factor, _ in factor * 10 }
        return (self * factor).rounded() / factor
    }

    /// The number with at most three decimals, and a noun: `1 core`, `0.5 cores`.
    package func counted(_ noun: String) -> String {
        Int(exactly: rounded(places: 3))?.counted(noun) ?? "\(rounded(places: 3)) \(noun)s"
    }
}

/// A number that is not negative, with exactly so many decimals: `1.500`.
package struct Fixed: CustomStringConvertible {
    package let description: String

    package init(_ value: Double, _ places: Int = 3) {
        let units = (max(value, 0) * Double(DecimalAmount.scale(places))).rounded()
        description = DecimalAmount.text(UInt128(units), places: places)
    }
}

extension UInt64 {
    /// An account's token, as every command and file writes it: 0x and 16 hexadecimal digits.
    package var tokenText: String { "0x" + zeroPadded(16, radix: 16) }

    package init?(tokenText text: String) {
        guard text.hasPrefix("0x"), text.count == 18, text.dropFirst(2).allSatisfy(\.isHexDigit) else { return nil }
        self.init(text.dropFirst(2), radix: 16)
    }
}
