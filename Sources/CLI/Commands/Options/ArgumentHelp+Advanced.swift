import ArgumentParser

extension ArgumentHelp {
    /// The help of an option that mainly scripts and benchmarks use. Only `--help-hidden` and the reference show it.
    static func advanced(_ abstract: String) -> Self { Self(abstract, visibility: .hidden) }
}
