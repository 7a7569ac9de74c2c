/// The exit codes. Every command uses the same ones.
package enum ExitStatus {
    package static let ok: Int32 = 0
    package static let failed: Int32 = 1
    package static let unknown: Int32 = 2
    package static let inconclusive: Int32 = 3
    /// `cluster status`: all shards clear payments, but some replicas are not voting, or no settlement window closes.
    package static let degraded: Int32 = 4
    /// `cluster status`: some shards clear no payments.
    package static let down: Int32 = 5
    package static let usage: Int32 = 64
    package static let noCluster: Int32 = 69
    package static let configuration: Int32 = 78
    package static let interrupted: Int32 = 130
}
