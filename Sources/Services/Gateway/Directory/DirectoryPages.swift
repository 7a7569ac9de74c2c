import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanWire

/// What the cluster says about participants, merchants and windows.
struct DirectoryPages: GatewayPart {
    let context: GatewayContext

    private struct Profile: Encodable {
        let participant: ParticipantID
        var name, bic, clearingSystem, memberId, codePrefix, repairUrl, currency: String?
        var standIn: Bool?

        init(_ participant: ParticipantID, _ profile: ParticipantProfile?) {
            func text(_ field: String?) -> String? { field == "" ? nil : field }
            self.participant = participant
            name = profile?.name
            bic = text(profile?.bic)
            clearingSystem = text(profile?.clearingSystem)
            memberId = text(profile?.memberID)
            codePrefix = text(profile?.codePrefix)
            repairUrl = text(profile?.repairURL)
        }
    }

    /// `GET /v1/caller`
    func caller(_ call: Call) async throws -> HTTPResponse {
        struct Caller: Encodable {
            let day: String
            let participants: [Profile]
        }
        var day = today
        var participants = [Profile]()
        for participant in call.parties {
            var profile = Profile(participant, try await reader.profile(of: participant))
            let position = try await call.member(participant).client.position(of: participant)
            profile.currency = CurrencyCode(number: position.currency)?.letters
            profile.standIn = try call.member(participant).standsIn
            if participants.isEmpty {
                let shard = position.shard
                day = try await context.testAccounts == nil ? reader.payableDay(of: shard) : reader.testDay(of: shard)
            }
            participants.append(profile)
        }
        return HTTPResponse(json: Caller(day: day.compactText, participants: participants))
    }

    /// `GET /v1/participants`
    func participants(_ call: Call) async throws -> HTTPResponse {
        struct Page: Encodable {
            let participants: [Profile]
            let next: UInt64?
        }
        let after = UInt64(try call.number("after", in: 0...Int(UInt32.max)) ?? 0)
        let reply = try await reader.send(DirectoryListRequest(.profiles, cursor: after, maximumItems: 1_000))
        let profiles = reply.items.compactMap {
            if case .profile(let one) = $0 { Profile(one.participant, one) } else { nil }
        }
        return HTTPResponse(json: Page(participants: profiles, next: reply.next == 0 ? nil : reply.next))
    }

    /// `GET /v1/positions/{participant}`
    func position(_ call: Call) async throws -> HTTPResponse {
        struct Position: Encodable {
            struct Window: Encodable {
                let window: WindowID
                let debits, credits: String
            }
            let participant: ParticipantID
            let status: String
            let inDefault: Bool
            let currency: String
            /// The decimals of the currency.
            let decimals: Int
            let available, reserved, prefunded, settled, netDebitCap: String
            let windows: [Window]
        }
        let participant = try call.participant(call.parameters[0])
        let reply = try await call.member(participant).client.position(of: participant)
        guard let status = reply.status, let currency = CurrencyCode(number: reply.currency) else {
            throw Problem(.notFound, "the cluster does not know participant \(participant)")
        }
        return HTTPResponse(
            json: Position(
                participant: participant, status: "\(status)", inDefault: reply.isInDefault, currency: currency.letters,
                decimals: currency.places, available: "\(reply.available)", reserved: "\(reply.reserved)",
                prefunded: "\(reply.prefunded)", settled: "\(reply.settled)", netDebitCap: "\(reply.netDebitCap)",
                windows: reply.rows.map {
                    .init(window: $0.window, debits: "\($0.postedDebits)", credits: "\($0.postedCredits)")
                }))
    }

    /// `GET /v1/windows`
    func windows() async throws -> HTTPResponse {
        let state = try await reader.windows()
        return HTTPResponse(json: ["open": state.open, "settled": state.settled])
    }
}
