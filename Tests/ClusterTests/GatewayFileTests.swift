import Foundation
import Testing

/// Files as people hand them over, and the files and addresses that a cluster hands out.
extension RealProcesses {
    @Test func pipesEncodingsAndAddresses() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        func shell(_ script: String) throws -> Outcome {
            try cluster.launch(["bash", "-c", script, LocalCluster.binary(), cluster.directory]).wait()
        }
        let topology = "{version: 1, shards: 1, replicas: 1, nodes: [{id: 1, city: A, dataCentre: A}]}"
        let up = try shell(#""$0" cluster up --dir "$1" --detach --participants 30 --topology <(echo '\#(topology)')"#)
        try #require(up.code == 0, "\(up)")

        let merchants = #"printf 'name,merchant,acquirer,account,category,city\n#1 \xce\xf7\xba\xfe,7011,2,5,5812,H\n'"#
        try shell(#"\#(merchants) | "$0" participants import --dir "$1" /dev/stdin"#).expect(1, "--encoding GB18030")
        try shell(#""$0" participants import --dir "$1" --encoding GB18030 <(\#(merchants))"#).expect(0, "1 new")
        try cluster.run("participants", "list", "--merchants", "--json").expect(0, "#1 西湖")

        var bank = try cluster.gateway(as: 3001)
        let day = Payment(sequence: 1).id.day.compactText
        let batch = Data("date,reference,creditor,amountDecimal,account,name\n\(day),a,3002,1,7,".utf8)
        func preview(_ end: [UInt8], type: String) throws -> String {
            let path = "/v1/batches?preview=true&format=json"
            return try bank.call("POST", path, batch + end + [0x0A], headers: ["Content-Type: \(type)"]).body
        }
        #expect(try preview([0xD0, 0xBB, 0xCE, 0xB0], type: "text/csv; charset=\"GBK\"").contains("谢伟"))
        #expect(try preview([0xCE, 0xF7, 0xBA, 0xFE], type: "text/csv").contains("charset=GB18030"))
        let json = Data(
            """
            {"amount": "1", "currency": "CNY", "debtor": {"account": "1", "name": "Café"},
             "creditor": {"participant": 3002, "account": "7", "name": "Zoë"}}
            """.utf8)
        for type in ["application/json", "application/json; charset=ISO-8859-1"] {
            let reply = try bank.call(
                "PUT", "/v1/payments/\(bank.id("json"))", json, headers: ["Content-Type: \(type)"])
            #expect(reply.json["outcome"] as? String == "accepted", "\(reply)")
        }
        let oneLine = try bank.post("/v1/batches", "date,reference", type: "application/x-www-form-urlencoded")
        #expect(oneLine.status == 422 && oneLine.body.contains("--data-binary"))

        let validity = try shell(
            #"openssl x509 -in "$1"/certificates/gateway-server.pem -noout -checkend $((825 * 86400))"#)
        #expect(validity.out.contains("will expire"), "\(validity)")
        guard try shell("grep -q ' lo$' /proc/net/if_inet6").code == 0 else { return }
        let port = try #require(bank.address.split(separator: ":").last)
        bank.address = "https://localhost:\(port)"
        let call = #"curl -sS --noproxy '*' -K "$1"/certificates/participant-3001.curl \#(bank.address)/healthz"#
        #expect(try shell(call + " --resolve 'localhost:\(port):[::1]'").out == "ok\n")
    }
}
