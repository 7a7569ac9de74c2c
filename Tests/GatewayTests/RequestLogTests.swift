import SuanpanGatewayModel
import Testing

struct RequestLogTests {
    @Test func aLineHasNoTextOfTheCaller() async throws {
        try await RunningServer.run { server in
            let paths = ["/v1/payments/7-7-20261231-Zoe%2FLi?account=66", "/v1/bills/Zoe/code.svg", "/Zoe%0Aforged"]
            _ = try await server.connect(as: 7, sending: paths.map { "GET \($0) HTTP/1.1\r\n\r\n" }.joined())
            try await RunningServer.until { server.logged("path").count == 3 }
            let id = try #require(PaymentID("7-7-20261231-Zoe/Li")).transaction
            #expect(server.logged("path") == ["/v1/payments/\(id)", "/v1/bills/*/code.svg", "/*"])
            #expect(Set(["caller", "method", "status"].flatMap(server.logged)) == ["participant/7", "GET", "200"])
        }
    }

    @Test func aFloodIsCountedAndHidesNoError() async throws {
        try await RunningServer.run { server in
            let flood = String(repeating: "PUT /v1/payments/1 HTTP/1.1\r\n\r\n", count: 1_500)
            let long = "PUT /v1/payments/1 HTTP/1.1\r\nContent-Length: 11\r\n\r\n12345678901"
            _ = try await server.connect(as: 7, sending: flood + long)
            try await RunningServer.until {
                server.logged("status").count + server.logged("count").compactMap { Int($0) }.reduce(0, +) == 1_501
            }
            #expect(!server.logged("count").isEmpty)
            #expect(server.logged("status").last == "413" && server.logged("reason") == ["tooLarge"])
        }
    }

    @Test func aCallerThatGivesUpIsLogged() async throws {
        try await RunningServer.run { server in
            let caller = try await server.connect(as: 7, sending: "GET /v1/events?hold HTTP/1.1\r\n\r\n")
            try await server.awaitHolding(1)
            caller.close()
            try await RunningServer.until { server.logged("undelivered") == ["connectionClosed"] }
        }
    }
}
