import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanWire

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
}
