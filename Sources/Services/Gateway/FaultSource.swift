import SuanpanClearingModel
import SuanpanHTTP

/// Decides which responses and events a gateway spoils on purpose. Only the gateways of a local cluster have one.
package protocol FaultSource: Sendable {
    /// Called when a request has had its effect. `nil` = the response is sent as usual.
    func fault(of response: HTTPResponse, to request: HTTPRequest) -> ResponseFault?

    /// Gets the payment of each event of a page, and returns the positions of the events that come twice.
    func repeatedEvents(of payments: [TransactionID]) -> [Int]
}

package enum ResponseFault: Sendable {
    /// The connection closes instead.
    case lost
    /// `released` is called once: when the time is over, or the caller has closed its connection.
    case late(milliseconds: UInt32, released: @Sendable () -> Void)
}
