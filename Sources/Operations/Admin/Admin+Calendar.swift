import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanWire
import SuanpanWorkspace

extension Admin {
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
