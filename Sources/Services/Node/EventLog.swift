import Logging
import SuanpanEngine
import SuanpanService

/// The node's log. Each event has a key and a fixed message, because the sink counts repeated events by their messages.
/// Everything that varies is a field.
struct EventLog {
    let logger: Logger
    let recent: RecentLog

    func write(_ event: NodeEvent, _ fields: Logger.Metadata = [:]) {
        var fields = fields
        fields["event"] = .string(event.rawValue)
        logger.log(level: event.definition.level, "\(event.definition.message)", metadata: fields)
    }

    func write(_ event: EngineEvent) {
        let level: Logger.Level =
            switch event.severity {
            case .debug: .debug
            case .info: .info
            case .notice: .notice
            case .warning: .warning
            case .error: .error
            }
        var fields: Logger.Metadata = ["event": .string(event.kind.rawValue)]
        for (name, value) in event.fields { fields[name] = .string(value) }
        logger.log(level: level, "\(event.kind.definition.message)", metadata: fields)
    }
}
