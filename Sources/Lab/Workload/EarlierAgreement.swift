/// An agreement that a payer has signed before the banks were simulated. The banks do not keep such agreements, and
/// take them as valid. The payments of a load name them.
package enum EarlierAgreement {
    package static func number(account: UInt64) -> UInt64 { account >> 2 | 1 << 62 }
}
