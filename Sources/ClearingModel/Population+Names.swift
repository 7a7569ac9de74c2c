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
}
