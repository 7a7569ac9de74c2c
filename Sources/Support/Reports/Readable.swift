import SuanpanText

/// Numbers as people read them: rounded, and with their unit.
package enum Readable {
    /// `39,912`. Values below zero count as zero.
    package static func whole(_ value: Double) -> String { UInt64(min(max(value, 0), 1e15).rounded()).grouped }

    /// `0.8 ms`, `41 ms`, `1.2 s`. `never` if the time is infinite.
    package static func milliseconds(_ value: Double) -> String {
        value < 999.5 ? "\(value.rounded(places: value < 9.95 ? 1 : 0).plain) ms" : seconds(value / 1_000)
    }

    /// `0.3 s`, `12.4 s`, `600 s`. `never` if the time is infinite.
    package static func seconds(_ value: Double) -> String {
        value.isFinite ? "\(value.rounded(places: value < 99.95 ? 1 : 0).plain) s" : "never"
    }
}

extension Double {
    /// The number with at most six decimals. An integer has no decimal point: `3`, but `0.5`.
    package var plain: String { self == rounded() && abs(self) < 1e15 ? "\(Int(self))" : "\(rounded(places: 6))" }
}
