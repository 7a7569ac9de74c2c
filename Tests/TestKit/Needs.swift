import Glibc
import Testing

/// What a test needs besides its own code. A plain `swift test` skips a test that lacks it, and names the command that
/// provides it. `make` provides all of it, so there the test always runs, and fails if something is missing.
extension Trait where Self == ConditionTrait {
    package static var needsCluster: Self {
        needs(environment("SUANPAN_BINARY") != nil, "needs real nodes: run 'make check T=Cluster'")
    }

    /// For tests that run the program `simulator`, or whole simulated clusters, which are too slow in a debug build.
    package static var needsSimulator: Self {
        needs(environment("SUANPAN_SIMULATOR") != nil, "needs the simulator: run 'make verify SLICE=simulation'")
    }

    package static var needsPython: Self { needs(program: "python3", from: "python3") }
    package static var needsXMLLint: Self { needs(program: "xmllint", from: "libxml2-utils") }
    package static var needsZBar: Self { needs(program: "zbarimg", from: "zbar-tools") }

    package static func needs(_ isPresent: Bool, _ advice: Comment) -> Self {
        // scripts/build/swift.sh sets this variable.
        .enabled(if: isPresent || environment("SUANPAN_BUILD") != nil, advice)
    }

    private static func needs(program: String, from package: String) -> Self {
        let folders = (environment("PATH") ?? "").split(separator: ":")
        return needs(
            folders.contains { access("\($0)/\(program)", X_OK) == 0 },
            "needs '\(program)': run 'sudo apt-get install \(package)'")
    }
}

private func environment(_ name: String) -> String? { getenv(name).map { String(cString: $0) } }
