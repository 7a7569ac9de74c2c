import ArgumentParser
import CPlatform
import CommandSupport
import Console
import Glibc
import LocalCluster

struct ConsoleCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "console", abstract: "Show the cluster in the browser, and break it with a button.",
        discussion: """
            Open the address that the command prints. The part behind '#' lets people in, so keep it to yourself.

            Ctrl-C ends the console. The cluster stays as it is, and so does what is broken on purpose.
            """)
    static let usualPort = 7390

    @OptionGroup var location: WorkspaceOptions
    @Option(help: "The port of the page on 127.0.0.1.") var port = ConsoleCommand.usualPort
    @Flag(help: "Only show the cluster: nobody can break anything.") var readOnly = false
    /// The process number of the command that has started this one. The console ends together with it.
    @Option(help: .hidden) var parent: Int32?

    func run() throws {
        if let parent, suanpan_die_with_parent(parent) == 0 { throw ExitCode(ExitStatus.failed) }
        try Self.check(port, "--port")
        let directory = location.directory
        try directory.requireNodesHere()
        Interrupts.install()
        // A browser that closes its connection must not end the console.
        signal(SIGPIPE, SIG_IGN)
        let server = ConsoleServer(source: ClusterSource(directory), port: port, isReadOnly: readOnly)
        try server.start()
        Terminal.out(server.address)
        Terminal.note("the console of the cluster in \(directory.root). Ctrl-C ends it, and the cluster goes on")
        while Interrupts.count == 0 { Deadline.pause(milliseconds: 50) }
        server.stop()
        let faults = (try? directory.activeFaults()) ?? []
        if !faults.isEmpty {
            let texts = faults.map(\.text).joined(separator: "; ")
            Terminal.note("still broken on purpose: \(texts). 'suanpan cluster heal\(directory.flag)' ends this")
        }
        throw ExitCode(ExitStatus.interrupted)
    }

    static func check(_ port: Int, _ flag: String) throws(FlagError) {
        guard (0...65_535).contains(port) else {
            throw FlagError("\(flag) \(port): give 1 to 65535, or 0 for any free port")
        }
    }
}
