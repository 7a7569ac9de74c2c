import ClearingModel
import CommandSupport
import Foundation
import LocalCluster
import Participants
import SuanpanClient
import Synchronization
import Text
import Workload

/// The simulated banks that belong to a cluster. They are there as long as one of its nodes runs.
///
/// Participants may be added at any time. Then banks that know them begin to respond, and after that the old banks end.
/// So no authorisation request is missed. For a moment both respond, but a second response changes nothing.
struct ClusterBanks {
    /// A restart of the only node takes less time than this.
    private static let secondsWithoutNodes = 20

    let workspace: Workspace
    let behaviour: BankBehaviour

    func run() -> Never {
        var status = ExitStatus.ok
        do {
            try serve()
            Terminal.note("the banks end, because their cluster does not run any more")
        } catch {
            Terminal.note("suanpan: \(error)")
            status = ExitStatus.failed
        }
        // The threads of the banks still run. A normal exit would clear away what they use.
        _exit(status)
    }

    /// Responds to authorisation requests as long as the cluster runs.
    private func serve() throws {
        let cluster = try workspace.state().cluster
        let client = try Access.asRegulator(workspace, timeoutSeconds: 2)
        var version: DirectoryVersion?
        var shift: BankShift?
        var authorising: Int?
        var timeout = Deadline(seconds: Self.secondsWithoutNodes)
        // If the cluster was removed, the workspace may already have another one.
        while !timeout.hasPassed, let state = try? workspace.state(), state.cluster == cluster {
            if !state.running.isEmpty { timeout = Deadline(seconds: Self.secondsWithoutNodes) }
            if let participants = participants(client, changedSince: &version) {
                // No participant is ever removed.
                if participants.count > authorising ?? 0 {
                    let next = try begin(participants)
                    shift?.end()
                    shift = next
                }
                authorising = participants.count
            }
            if let error = shift?.error {
                // For example, a shard was recovered without payments of which these banks were notified.
                Terminal.note("new banks begin, because these have ended: \(error)")
                (shift, authorising, version) = (nil, nil, nil)
            }
            if let authorising, state.banks?.authorising != authorising {
                try? workspace.update { $0.banks?.authorising = authorising }
            }
            // A new cluster waits for the banks as soon as it has its participants.
            let isAwaited = (authorising ?? -1) < state.participants
            Deadline.pause(milliseconds: isAwaited ? 100 : 1_000)
        }
    }

    /// The participants that the banks simulate. `nil` = the directory has not changed since the last poll, or it does
    /// not reply.
    private func participants(
        _ client: SuanpanClient, changedSince version: inout DirectoryVersion?
    ) -> [ParticipantID]? {
        guard let newest = try? client.cluster().groups.map(\.directoryVersion).max(), newest != version,
            let contents = try? DirectoryContents(client)
        else { return nil }
        version = newest
        return contents.banks.sorted()
    }

    /// Starts banks, and waits until they are subscribed to all authorisation requests.
    private func begin(_ participants: [ParticipantID]) throws -> BankShift {
        var configuration = BankConfiguration(
            topology: try workspace.topology(), identities: try Access.bureaus(for: participants, workspace),
            agreementFile: workspace.agreementFile)
        configuration.behaviour = behaviour
        configuration.live = { Terminal.note($0) }
        let shift = BankShift(configuration)
        // If a shard has no leader, the banks receive its authorisation requests later.
        _ = try Deadline(seconds: 10).await(every: 20) { () -> Bool? in
            if let error = shift.error { throw error }
            return shift.isReady ? true : nil
        }
        Terminal.note("\(Clocks.wall().timeOfDay) UTC: \(participants.count) participants \(BankCommand.ready)")
        Terminal.note(BankResult.heading)
        return shift
    }
}

/// Banks that run on a thread of their own, until others take over.
private final class BankShift: Sendable {
    private let hasBegun = Atomic<Bool>(false)
    private let isOver = Atomic<Bool>(false)
    private let failure = Mutex<(any Error)?>(nil)

    init(_ configuration: BankConfiguration) {
        var watched = configuration
        watched.ready = { [self] in hasBegun.store(true, ordering: .relaxed) }
        watched.stops = { [self] in isOver.load(ordering: .relaxed) ? 1 : 0 }
        let settings = watched
        Thread.detachNewThread { [self] in
            do { _ = try BankRunner.run(settings) } catch { failure.withLock { $0 = error } }
        }
    }

    /// Whether the banks are subscribed to all authorisation requests.
    var isReady: Bool { hasBegun.load(ordering: .relaxed) }

    /// The banks take no more authorisation requests, and end when their last responses have results.
    func end() { isOver.store(true, ordering: .relaxed) }

    /// The error with which the banks have ended; `nil` if there was none.
    var error: (any Error)? { failure.withLock { $0 } }
}
