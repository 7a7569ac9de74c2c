// swift-tools-version: 6.2
import PackageDescription

// A bank's package, for Tests/System/library-test.sh. Its targets have names that Suanpan's folders have too.
let package = Package(
    name: "bank",
    dependencies: [
        .package(name: "suanpan", path: "../.."),
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.0.0"),
    ],
    targets: [
        .target(name: "Ledger"),
        .executableTarget(
            name: "Client", dependencies: ["Ledger", .product(name: "SuanpanClient", package: "suanpan")]),
        .target(
            name: "Gateway",
            dependencies: [
                .product(name: "Hummingbird", package: "hummingbird"),
                .product(name: "SuanpanClient", package: "suanpan"),
            ]),
    ]
)
