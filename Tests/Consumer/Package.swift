// swift-tools-version: 6.2
import PackageDescription

let version = Version(Context.environment["SUANPAN_VERSION"]!)!

// A bank's package, for Tests/System/library-test.sh. Its targets have names that Suanpan's folders have too.
let package = Package(
    name: "bank",
    dependencies: [
        .package(url: Context.environment["SUANPAN_URL"]!, .upToNextMinor(from: version)),
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.0.0"),
    ],
    targets: [
        .target(name: "Ledger"),
        .executableTarget(
            name: "Client", dependencies: ["Ledger", .product(name: "SuanpanClient", package: "suanpan")]),
        // The script copies the sources of these two from the frozen examples of 0.1.0.
        .executableTarget(name: "Bank", dependencies: [.product(name: "SuanpanClient", package: "suanpan")]),
        .executableTarget(name: "Payer", dependencies: [.product(name: "SuanpanClient", package: "suanpan")]),
        .target(
            name: "Gateway",
            dependencies: [
                .product(name: "Hummingbird", package: "hummingbird"),
                .product(name: "SuanpanClient", package: "suanpan"),
            ]),
    ]
)
