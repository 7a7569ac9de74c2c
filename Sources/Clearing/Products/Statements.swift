import SuanpanClearingModel
import SuanpanClient
import SuanpanSettlement
import SuanpanWire

extension SuanpanClient {
    /// Whether the payments of a statement are all that a participant has in a closed window.
    ///
    /// Their sums must equal the window's report. But after a loss, one report may have a lost credit, and another one
    /// its correction. Then the windows around this one must make up for the difference.
    ///
    /// - Parameter excess: the net position in the report of another window, less that of its payments; `nil` if the
    ///   report is no longer kept.
    package func isStatementComplete(
        _ sums: SettlementRow, report: SettlementRow?, in window: WindowID, excess: (WindowID) async throws -> Int128?
    ) async throws -> Bool {
        if sums.hasPayments(of: report) { return true }
        let lastBeforeLoss = try await windowStatuses().compactMap(\.reply?.epochWindow).max() ?? .zero
        return try await window.isCorrected((report?.net ?? 0) - sums.net, through: lastBeforeLoss, excess: excess)
    }
}

extension WindowID {
    /// Whether the excesses of some consecutive windows, this one among them, sum to zero.
    package func isCorrected(
        _ ownExcess: Int128, through last: WindowID, excess: (WindowID) async throws -> Int128?
    ) async rethrows -> Bool {
        guard self <= last else { return false }
        // The running sums of the windows before it, and of those after it.
        var sides: [[Int128]] = [[ownExcess], [0]]
        func addsUp() -> Bool { sides[0].contains { sides[1].contains(-$0) } }
        for distance in 1..<Limits.windowsAfterLoss {
            let neighbours = [Int(rawValue) - distance, Int(rawValue) + distance]
            for (side, other) in neighbours.enumerated() where (1...Int(last.rawValue)).contains(other) {
                if addsUp() { return true }
                if let more = try await excess(WindowID(UInt32(other))) { sides[side].append(sides[side].last! + more) }
            }
        }
        return addsUp()
    }
}
