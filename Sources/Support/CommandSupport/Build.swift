/// How this program was compiled.
package enum Build {
    /// Whether nothing is optimised, as after a plain `swift build` or `swift run`.
    package static var isDebug: Bool {
        #if DEBUG
            true
        #else
            false
        #endif
    }

    /// A command calls this before it reports a speed.
    package static func warnIfDebug() {
        guard isDebug else { return }
        Terminal.note(
            "warning: this is a debug build, which is many times slower than a release build. To measure Suanpan's "
                + "speed, use 'make build' or 'swift run -c release'")
    }
}
