import Foundation
import SuanpanClearingModel

/// What a QR code says about its merchant, for the wallets that cannot look it up in the directory.
extension Merchant {
    /// ISO 3166-1, alpha-2.
    package static let countries = Set(
        """
        AD AE AF AG AI AL AM AO AQ AR AS AT AU AW AX AZ BA BB BD BE BF BG BH BI BJ BL BM BN BO BQ BR BS BT BV BW BY BZ
        CA CC CD CF CG CH CI CK CL CM CN CO CR CU CV CW CX CY CZ DE DJ DK DM DO DZ EC EE EG EH ER ES ET FI FJ FK FM FO
        FR GA GB GD GE GF GG GH GI GL GM GN GP GQ GR GS GT GU GW GY HK HM HN HR HT HU ID IE IL IM IN IO IQ IR IS IT JE
        JM JO JP KE KG KH KI KM KN KP KR KW KY KZ LA LB LC LI LK LR LS LT LU LV LY MA MC MD ME MF MG MH MK ML MM MN MO
        MP MQ MR MS MT MU MV MW MX MY MZ NA NC NE NF NG NI NL NO NP NR NU NZ OM PA PE PF PG PH PK PL PM PN PR PS PT PW
        PY QA RE RO RS RU RW SA SB SC SD SE SG SH SI SJ SK SL SM SN SO SR SS ST SV SX SY SZ TC TD TF TG TH TJ TK TL TM
        TN TO TR TT TV TW TZ UA UG UM US UY UZ VA VC VE VG VI VN VU WF WS YE YT ZA ZM ZW
        """.split(whereSeparator: \.isWhitespace).map(String.init))

    /// Country, name and city. Fields 59 and 60 allow only ASCII, so field 64 has a name in other letters.
    func fields(paidIn currency: CurrencyCode) throws(CodeError) -> [CodeField] {
        // ISO 4217 begins the currency of one country with its code. The euro and the X currencies have none.
        let country = country.isEmpty ? String(currency.letters.prefix(2)) : country
        guard Self.countries.contains(country) else { throw .noCountry(id) }
        let nameLength = Limits.merchantLatinName
        let cityLength = Limits.merchantLatinCity
        var fields = [
            CodeField(58, country),
            CodeField(59, latinName.isEmpty ? name.latin(atMost: nameLength) ?? "Merchant" : latinName),
            CodeField(60, latinCity.isEmpty ? city.latin(atMost: cityLength) ?? country : latinCity),
        ]
        if !(name + city).allSatisfy(\.isASCII) {
            let local = [
                CodeField(0, language(in: country)), CodeField(1, name.cut(to: nameLength)),
                CodeField(2, city.cut(to: cityLength)),
            ]
            fields.append(CodeField(64, local))
        }
        return fields
    }

    /// ISO 639-1. The directory does not know the language, so this is the country's, unless the name is Chinese.
    private func language(in country: String) -> String {
        if country != "JP", name.unicodeScalars.contains(where: \.properties.isIdeographic) { return "ZH" }
        let usual = Locale.Language(identifier: "und-\(country)").maximalIdentifier.prefix { $0 != "-" }
        return usual.count == 2 ? usual.uppercased() : "EN"
    }
}

extension String {
    /// The length of a field counts scalars.
    fileprivate func cut(to count: Int) -> String { String(UnicodeScalarView(unicodeScalars.prefix(count))) }

    /// `Cafe Zoe` for `Café Zoë`, and `Hang Zhou` for `杭州`. `nil` = nothing of it can be written in ASCII.
    fileprivate func latin(atMost count: Int) -> String? {
        // A transliteration takes many milliseconds.
        if allSatisfy(\.isASCII) { return cut(to: count) }
        let latin =
            NSString(string: self).applyingTransform(StringTransform("Any-Latin; Latin-ASCII"), reverse: false) ?? self
        let words = latin.filter(\.isASCII).split(separator: " ").joined(separator: " ")
        // A script without capitals gives only small letters.
        let text = (contains(where: \.isCased) ? words : words.capitalized).cut(to: count)
        return text.isEmpty ? nil : text.trimmingCharacters(in: .whitespaces)
    }
}
