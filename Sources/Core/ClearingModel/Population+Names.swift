/// Invented names, BICs and merchants. They depend only on the participants' ids and kinds.
extension Population {
    /// Shops that can be paid at once. The two largest institutions acquire them.
    public static let merchants = [
        (2, 5_462, "Corner Bakery", "Hangzhou"), (1, 5_812, "Golden Noodle House", "Shanghai"),
        (2, 5_942, "青石书店", "成都"), (1, 4_121, "Riverside Taxis", "Shenzhen"),
    ].enumerated().map { (index: Int, shop: (acquirer: UInt32, category: UInt16, name: String, city: String)) in
        Merchant(
            id: MerchantID(5_001 + UInt64(index)), acquirer: ParticipantID(shop.acquirer),
            account: 9_001 + UInt64(index), category: shop.category, name: shop.name, city: shop.city)
    }

    /// A profile for each participant. No two have the same name or BIC.
    public var profiles: [ParticipantProfile] {
        participants.map { one in
            let (word, round) = Self.word(for: one.id)
            let name =
                switch one.kind {
                case .settlementAgent: "Settlement Agent"
                default: word + (one.kind == .bank ? " Bank" : " Pay") + (round == 0 ? "" : " \(round + 1)")
                }
            // A location code that ends with 0 marks a test BIC, which no real institution has. The id gives the rest.
            let location = String(10 + one.id.rawValue / 10_000, radix: 36) + "0"
            let branch = String(String(36 * 36 * 36 + one.id.rawValue % 10_000, radix: 36).dropFirst())
            let bic = "\(name.prefix(4))CN\(location)\(branch)".uppercased()
            let prefix = one.kind == .paymentInstitution ? Self.codePrefixes[one.id.rawValue] : nil
            return ParticipantProfile(
                participant: one.id, name: name, bic: bic, codePrefix: prefix ?? "",
                repairURL: one.kind == .bank ? "https://bank\(one.id).example/account" : "")
        }
    }

    /// The three largest institutions have wallets.
    private static let codePrefixes: [UInt32: String] = [1: "10", 2: "25", 3: "62"]

    private static let syllables = [
        "Bel Cor Dal Fen Gal Hul Jor Kel Lum Mor Nev Pel Quin Ros Sul Tar Ulm Vel Wen Zor",
        "a e i o u ade ami ano eli eno ima ori osa ubi ula",
        "brook crest dale fell gate holm mere mont stead vane wick wyn",
    ].map { $0.split(separator: " ") }

    /// A coined word, and how many participants with a lower id have it too.
    private static func word(for id: ParticipantID) -> (word: String, round: Int) {
        let (round, index) = Int(id.rawValue).quotientAndRemainder(dividingBy: syllables.reduce(1) { $0 * $1.count })
        // The factor is prime to the number of words. It makes the words of neighbouring ids unlike.
        var rest = index * 1_237
        var word = ""
        for choices in syllables {
            word += choices[rest % choices.count]
            rest /= choices.count
        }
        return (word, round)
    }
}
