import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanWire
import SuanpanWorkspace

extension Admin {
    /// Changes the overrides of the business days, without undoing another operator's change.
    ///
    /// - Parameter change: gets the present overrides. It is called again if somebody else changes them meanwhile.
    /// - Returns: the directory's version with the new overrides, and whether they differ from those before.
    @discardableResult
    package func changeCalendar(
        _ change: (inout CalendarOverrides) throws -> Void
    ) async throws -> (version: DirectoryVersion, isChanged: Bool) {
        func changed(_ present: DirectoryChange?) throws -> DirectoryChange {
            var overrides = if case .calendar(let known) = present { known } else { CalendarOverrides() }
            try change(&overrides)
            return .calendar(overrides)
        }
        let client = try asEditor()
        defer { client.close() }
        let read = try await querying { try await client.list(.calendar).first }
        var edit = DirectoryEdit([ConditionalChange(from: read, to: try changed(read))])
        let version = try await client.carryOut(&edit) { try changed($1) }
        return (version, !edit.effects[0].changesNothing)
    }

    /// Lets all groups follow clocks that are days ahead of their logs. Changes nothing in the others.
    ///
    /// - Throws: `Failure.refused` if the clock of such a group's leader shows another date.
    package func confirm(date: BusinessDay) async throws {
        let client = try asOperator()
        defer { client.close() }
        for shard in try await [.directory] + querying({ try await client.livingShards() }) {
            // The reply is `done` once the shard's log has reached the date.
            let isDone = try await waitUntil(for: .seconds(30)) {
                let reply = try await querying {
                    try await client.send(OperateRequest(.confirmDate(shard: shard, today: date)))
                }
                guard reply.result == .done || reply.result == .started else {
                    throw Failure(
                        .refused,
                        "\(reply.message): set the clocks, or name the right day with "
                            + "'suanpan window calendar confirm --day YYYYMMDD'")
                }
                return reply.result == .done
            }
            guard isDone else { throw Failure.unavailable("\([shard].named) logs nothing") }
        }
    }
}
