import ArgumentParser
import SuanpanClient
import SuanpanCommands
import SuanpanLocalCluster
import Testing

struct PaymentRetryTests {
    @Test("an error on the way of a retry does not say that the payment is rejected")
    func errorOfRetry() {
        let errors: [any Error] = [LaunchError.failed("no certificate"), ClientError.outcomeUnknown(.noReply(""))]
        for error in errors {
            #expect(Program.report(error, isRepeated: false) == 1)
            #expect(Program.report(error, isRepeated: true) == 2)
        }
    }

    @Test("a rejection and a wrong option keep their exit codes in a retry")
    func certainErrors() {
        #expect(Program.report(ExitCode(1), isRepeated: true) == 1)
        #expect(Program.report(NotPaid("another payment has this id"), isRepeated: true) == 1)
        #expect(Program.report(FlagError("give --amount"), isRepeated: true) == 64)
    }
}
