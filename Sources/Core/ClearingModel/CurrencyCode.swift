/// What ISO 4217 says about a currency. The ledger knows only the number.
///
/// The directory takes only these currencies. So the list is a rule: a change needs a new cluster version.
public struct CurrencyCode: Hashable, Sendable {
    public let letters: String
    public let number: UInt16
    /// The number of decimal places: 2 for a currency with cents.
    public let places: Int

    /// `nil` if no currency has this number.
    public init?(number: UInt16) {
        guard let known = Self.byNumber[number] else { return nil }
        self = known
    }

    public init?(letters: String) {
        guard let known = Self.byLetters[letters] else { return nil }
        self = known
    }

    private init(letters: String, number: UInt16, places: Int) {
        self.letters = letters
        self.number = number
        self.places = places
    }

    private static let byLetters = Dictionary(all.map { ($0.letters, $0) }) { first, _ in first }
    private static let all =
        read(withoutCents, places: 0) + read(withCents, places: 2) + read(withThreePlaces, places: 3)

    private static let byNumber = Dictionary(uniqueKeysWithValues: all.map { ($0.number, $0) })

    private static func read(_ codes: String, places: Int) -> [CurrencyCode] {
        codes.split(whereSeparator: { $0.isWhitespace }).map { code in
            CurrencyCode(letters: String(code.prefix(3)), number: UInt16(code.dropFirst(3)) ?? 0, places: places)
        }
    }

    // Letters and number of each currency. Precious metals and units of account are left out.
    private static let withoutCents = """
        BIF108 CLP152 DJF262 GNF324 ISK352 JPY392 KMF174 KRW410 PYG600 RWF646 UGX800 VND704 VUV548 XAF950 XOF952
        XPF953
        """
    private static let withThreePlaces = """
        BHD48 IQD368 JOD400 KWD414 LYD434 OMR512 TND788
        """
    private static let withCents = """
        AED784 AFN971 ALL8 AMD51 AOA973 ARS32 AUD36 AWG533 AZN944 BAM977 BBD52 BDT50 BGN975 BMD60 BND96 BOB68 BRL986
        BSD44 BTN64 BWP72 BYN933 BZD84 CAD124 CDF976 CHF756 CNY156 COP170 CRC188 CUP192 CVE132 CZK203 DKK208 DOP214
        DZD12 EGP818 ERN232 ETB230 EUR978 FJD242 FKP238 GBP826 GEL981 GHS936 GIP292 GMD270 GTQ320 GYD328 HKD344 HNL340
        HTG332 HUF348 IDR360 ILS376 INR356 IRR364 JMD388 KES404 KGS417 KHR116 KPW408 KYD136 KZT398 LAK418 LBP422
        LKR144 LRD430 LSL426 MAD504 MDL498 MGA969 MKD807 MMK104 MNT496 MOP446 MRU929 MUR480 MVR462 MWK454 MXN484
        MYR458 MZN943 NAD516 NGN566 NIO558 NOK578 NPR524 NZD554 PAB590 PEN604 PGK598 PHP608 PKR586 PLN985 QAR634
        RON946 RSD941 RUB643 SAR682 SBD90 SCR690 SDG938 SEK752 SGD702 SHP654 SLE925 SOS706 SRD968 SSP728 STN930 SVC222
        SYP760 SZL748 THB764 TJS972 TMT934 TOP776 TRY949 TTD780 TWD901 TZS834 UAH980 USD840 UYU858 UZS860 VED926
        VES928 WST882 XCD951 XCG532 YER886 ZAR710 ZMW967 ZWG924
        """
}
