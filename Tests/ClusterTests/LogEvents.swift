extension StringProtocol {
    /// Whether a line of this text log has the event `key`, and contains `field`.
    func hasEvent(_ key: String, _ field: String) -> Bool {
        split(separator: "\n").contains { $0.contains(" event=\(key) ") && $0.contains(" \(field)") }
    }
}
