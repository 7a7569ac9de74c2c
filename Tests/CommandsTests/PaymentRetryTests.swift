import ArgumentParser
import SuanpanClient
import SuanpanCommandSupport
import SuanpanCommands
import Testing

struct PaymentRetryTests {
    @Test("an error on the way of a retry does not say that the payment is rejected")
    func errorOfRetry() {
        let errors: [any Error] = [Failure(.certificate, "no certificate"), ClientError.outcomeUnknown(.noReply(""))]
        for error in errors {
            #expect(Program.report(error, isRepeated: false) == 1)
            #expect(Program.report(error, isRepeated: true) == 2)
        }
    }

    @Test("a rejection and a wrong option keep their exit codes in a retry")
    func certainErrors() {
        #expect(Program.report(ExitCode(1), isRepeated: true) == 1)
        #expect(Program.report(Failure(.idConflict, "another payment has this id"), isRepeated: true) == 1)
        #expect(Program.report(Failure.usage("give --amount"), isRepeated: true) == 64)
    }
}
