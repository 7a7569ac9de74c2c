import ClearingModel
import CommandSupport
import Glibc

Limits.check()
exit(Terminal.exitCode(Program.run()))
