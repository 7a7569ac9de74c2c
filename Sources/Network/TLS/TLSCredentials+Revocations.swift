extension TLSCredentials {
    /// These credentials, with all that the lists of other processes revoke too.
    ///
    /// Each authority keeps its most complete list, by content and not by date, so a list never goes back. If two lists
    /// each revoke something that the other does not, both stay. A list that no trusted authority has signed is
    /// ignored: during a change of the authority, two processes may trust different ones.
    ///
    /// - Parameter others: PEM texts. An empty one revokes nothing.
    package func revoking(_ others: [[UInt8]]) throws(TLSError) -> TLSCredentials {
        let trust = try Trust(self)
        var candidates = trust.lists
        for pem in others where !pem.isEmpty { candidates += try RevocationList.read(pem: pem) }
        var kept: [(list: RevocationList, issuer: [UInt8], serials: Set<[UInt8]>)] = []
        for list in candidates {
            let serials = Set(list.serials)
            guard let issuer = trust.authorities.first(where: list.isSigned)?.keyDigest,
                !kept.contains(where: { $0.issuer == issuer && $0.serials.isSuperset(of: serials) })
            else { continue }
            kept.removeAll { $0.issuer == issuer && $0.serials.isSubset(of: serials) }
            kept.append((list, issuer, serials))
        }
        var merged = self
        if !kept.map(\.list).elementsEqual(trust.lists, by: ===) { merged.revokedPEM = kept.flatMap(\.list.pem) }
        return merged
    }

    /// What is wrong with a process's copy of the nodes' lists, and the remedy; `nil` = it can be read.
    package static func damage(ofFetched pem: [UInt8], at path: String) -> String? {
        do { if !pem.isEmpty { _ = try RevocationList.read(pem: pem) } } catch {
            return "\(path): \(error). Delete that file: the nodes send their lists again"
        }
        return nil
    }
}
