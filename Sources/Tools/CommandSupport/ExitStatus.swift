/// The exit codes. Every command uses the same ones.
public enum ExitStatus {
    public static let ok: Int32 = 0
    public static let failed: Int32 = 1
    public static let unknown: Int32 = 2
    public static let inconclusive: Int32 = 3
    /// `cluster status`: all shards clear payments, but some replicas are not voting, or no settlement window closes.
    public static let degraded: Int32 = 4
    /// `cluster status`: some shards clear no payments.
    public static let down: Int32 = 5
    public static let usage: Int32 = 64
    public static let noCluster: Int32 = 69
    public static let configuration: Int32 = 78
    public static let interrupted: Int32 = 130
}
