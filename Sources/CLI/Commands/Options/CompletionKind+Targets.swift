import ArgumentParser
import SuanpanWorkspace

extension CompletionKind {
    /// The nodes of the cluster for `fault kill` and similar commands. The other targets have a colon, and bash
    /// completes no word with a colon.
    static var targets: CompletionKind {
        .custom { words, _, _ in ((try? cluster(words).state().nodes) ?? []).map { "\($0.id)" } + ["all", "random"] }
    }
    /// The names of the cluster's certificates.
    static var certificates: CompletionKind { .custom { words, _, _ in cluster(words).certificates.names } }
}

/// The workspace. `words` is the command that the user is typing, perhaps with `--dir`.
private func cluster(_ words: [String]) -> Workspace {
    Workspace(path: words.firstIndex(of: "--dir").flatMap { words.dropFirst($0 + 1).first })
}
