import SuanpanCommandSupport
import SuanpanSupervisor
import SuanpanWorkspace
import Testing

struct GatewayHostTests {
    @Test(arguments: [
        ("Host.Docker.Internal", "0.0.0.0", "host.docker.internal"), ("localhost", "127.0.0.1", "localhost"),
        ("0.0.0.0", "0.0.0.0", "localhost"), ("127.0.0.2", "127.0.0.2", "127.0.0.2"),
    ])
    func aHostHasAnAddressAndAName(text: String, address: String, name: String) throws {
        let host = try GatewayHost(text)
        #expect(host.address == address && host.url(port: 7400) == "https://\(name):7400")
    }

    @Test(arguments: ["", "a:7400", "https://a", "a,URI:b", "*.example", "10.0.0.256", "203.0.113.77", "2001:db8::77"])
    func aWrongHostIsRefused(text: String) {
        #expect(#expect(throws: Failure.self) { try GatewayHost(text) }?.code == .usage)
    }

    @Test(arguments: [
        ([:], "a,b", "a,b"), (["NO_PROXY": "x, B"], "x, B,a", "x, B,a"), (["no_proxy": "*"], "*", "*"),
        (["no_proxy": "x", "NO_PROXY": "*.a"], "x,a,b", "*.a,a,b"),
    ])
    func proxyExceptionsAreAddedOnce(old: [String: String], small: String, capital: String) {
        let new = ProgramEnvironment.proxyExceptions(adding: ["a", "b", "a"]) { old[$0] }
        #expect(new == ["no_proxy": small, "NO_PROXY": capital])
        #expect(ProgramEnvironment.proxyExceptions(adding: ["a", "b"]) { new[$0] } == new)
    }
}
