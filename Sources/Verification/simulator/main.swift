import SuanpanClearingModel

// A program of its own: it needs neither sockets nor TLS, so tests and long sweeps build it quickly in ways that no
// node is built.
Limits.check()
SimCommand.main()
