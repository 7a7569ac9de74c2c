import ArgumentParser
import SuanpanAudit
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanText
import SuanpanWorkspace

struct AdminLostPayments: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lost-payments", abstract: "List the payments that only an old disk or backup has.",
        discussion: """
            It writes one CSV file for each participant that has instructed, paid or received such a payment. The \
            column keptOutcome says what the cluster has decided for the same id since. It changes nothing else.

            Exit codes: 0 the lists are complete, 2 something could not be read.

            Example:
              suanpan admin lost-payments old-disk --out lost || echo "not complete"
            """)
    @Argument(help: "Data directories that a recovery has given up, or backups.", completion: .directory)
    var abandoned: [String]
    @OptionGroup var location: WorkspaceOptions
    @Option(name: .customLong("out"), help: "A new folder for the files.", completion: .directory)
    var folder: String
    @Option(help: "Compare with this current backup, not with the nodes' disks.", completion: .directory)
    var backup: String?
    @OptionGroup var output: OutputOptions

    private struct Summary: Encodable {
        let payments: Int
        let files: [String]
        let gaps: [String]
    }

    private static let header = [
        "id", "kind", "debtor", "instructing", "creditor", "currency", "amountDecimal", "time", "outcome",
        "keptOutcome",
    ]

    func run() async throws {
        guard FileStore.names(folder)?.isEmpty ?? true else {
            throw Failure.usage("--out \(folder) is not empty: name a new folder")
        }
        let workspace = location.workspace
        let topology = try workspace.topology()
        let disks = Dictionary(uniqueKeysWithValues: topology.nodes.map { ($0.id, workspace.dataDirectory($0.id)) })
        let history = backup.map { LostPayments.Kept.backup($0) } ?? .disks(disks)
        try FileStore.makeDirectory(folder, mode: 0o700)
        Terminal.note("replaying the kept and the abandoned logs")
        let lost = try await onThread { [abandoned] in
            LostPayments(topology: topology, abandoned: abandoned, kept: history)
        }
        var lists: [ParticipantID: CSVWriter] = [:]
        for payment in lost.payments {
            let record = payment.instruction
            let row = Self.row(of: payment)
            // A deposit or a withdrawal has no creditor.
            for party in Set([record.id.debtor, record.id.instructing, record.creditor]) where party.rawValue != 0 {
                lists[party, default: CSVWriter(Self.header)].append(row)
            }
        }
        let files = try lists.sorted { $0.key < $1.key }.map { party, list in
            let file = "\(folder)/participant-\(party).csv"
            try OutputFile.write(list.text, to: file)
            return file
        }
        let result = "\(lost.payments.count.counted("lost payment")), in \(files.count.counted("file")) in \(folder)"
        output.render(
            Summary(payments: lost.payments.count, files: files, gaps: lost.gaps),
            text: ([result] + lost.gaps.map { "incomplete: \($0)" }).joined(separator: "\n"))
        if !lost.gaps.isEmpty { throw ExitCode(AuditVerdict.unknown.exitCode) }
    }

    private static func row(of payment: LostPayments.Payment) -> [String] {
        let record = payment.instruction
        let time = payment.ledgerTime
        return [
            "\(record.id)", record.with(.payment).kind.map { "\($0)" } ?? "", "\(record.id.debtor)",
            "\(record.id.instructing)", "\(record.creditor)", Money.letters(record.currency),
            Money(record.amount, currency: record.currency).decimal, "\(time.date)T\(time.timeOfDay)Z",
            payment.outcome.name, payment.keptOutcome?.name ?? "",
        ]
    }
}
