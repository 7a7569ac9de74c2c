import SuanpanClearingModel
import SuanpanClient
import SuanpanCodes
import SuanpanDigests
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanText
import SuanpanWire

/// An acquirer's own merchants. The gateway sends a change in the acquirer's name, and the directory judges it.
extension DirectoryPages {
    /// `PUT /v1/merchants/{merchant}`
    func putMerchant(_ call: Call) async throws -> HTTPResponse {
        let acquirer = try call.participant(call.query("participant"))
        let order = try call.body(MerchantOrder.self)
        var merchant = order.merchant
        merchant.id = try call.merchantID()
        merchant.acquirer = acquirer
        merchant.account = key.token(of: order.account, at: acquirer)
        let client = try call.member(acquirer).client
        if merchant.country.isEmpty {
            let currency = try await Money.letters(client.position(of: acquirer).currency)
            guard Merchant.countries.contains(String(currency.prefix(2))) else {
                throw Problem(pointer: "#/country", "a QR code names a country, and \(currency) implies none: give it")
            }
        }
        if let error = try await client.change(own: merchant) {
            throw Problem(error == .tooManyChanges ? .tooManyRequests : .forbidden, error.message)
        }
        return HTTPResponse(json: MerchantView(merchant))
    }

    /// `GET /v1/merchants/{merchant}`
    func getMerchant(_ call: Call) async throws -> HTTPResponse {
        let id = try call.merchantID()
        guard let merchant = try await reader.merchant(id) else {
            throw Problem(.notFound, "the directory has no merchant \(id)")
        }
        return HTTPResponse(json: MerchantView(merchant))
    }
}

extension Call {
    /// The merchant in the path.
    func merchantID() throws -> MerchantID {
        if let number = UInt64(parameters[0]), number > 0 { return MerchantID(number) }
        throw Problem(parameter: "merchant", "give a merchant's number")
    }
}

private struct MerchantOrder: RequestBody {
    /// Its id, acquirer and account are not filled in.
    var merchant = Merchant.blank
    let account: String

    init(_ fields: inout Fields) {
        func line(_ name: String, atMost bytes: Int, isASCII: Bool = false) -> String {
            fields.text(name, "one line of 1 to \(bytes) bytes in \(isASCII ? "ASCII" : "UTF-8")") {
                Merchant.isReadable($0, atMost: bytes) && (!isASCII || $0.allSatisfy(\.isASCII))
            } ?? ""
        }
        fields.require("account", "category", "name", "city")
        account = fields.text("account", .account) ?? ""
        merchant.name = line("name", atMost: Limits.merchantName)
        merchant.city = line("city", atMost: Limits.merchantCity)
        merchant.latinName = line("latinName", atMost: Limits.merchantLatinName, isASCII: true)
        merchant.latinCity = line("latinCity", atMost: Limits.merchantLatinCity, isASCII: true)
        merchant.category =
            fields.value("category", "the four digits of ISO 18245 as a string, as in \"5462\"") { (text: String) in
                text.count == 4 && text.allSatisfy(\.isNumber) ? UInt16(text) : nil
            } ?? 0
        merchant.country =
            fields.value("country", "the two capitals of ISO 3166, as in \"CN\"") { (text: String) in
                Merchant.countries.contains(text) ? text : nil
            } ?? ""
        merchant.status =
            fields.value("status", "\"active\" or \"closed\"") { (text: String) in
                [MerchantStatus.active, .closed].first { "\($0)" == text }
            } ?? .active
    }
}

private struct MerchantView: Encodable {
    let merchant, status, category, name, city: String
    let acquirer: ParticipantID
    let country, latinName, latinCity: String?

    init(_ one: Merchant) {
        merchant = "\(one.id)"
        status = "\(one.status)"
        category = one.category.zeroPadded(4)
        name = one.name
        city = one.city
        acquirer = one.acquirer
        country = one.country.isEmpty ? nil : one.country
        latinName = one.latinName.isEmpty ? nil : one.latinName
        latinCity = one.latinCity.isEmpty ? nil : one.latinCity
    }
}
