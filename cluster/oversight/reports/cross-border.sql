-- Cross-border flows
-- Exchanges by pair of currencies, and the payments of card networks, which convert outside the network. Refunds
-- count for the day of their payment.
WITH refunds AS (
    SELECT related_id AS id, sum(amount) AS refunded FROM payments WHERE kind = 'refund' GROUP BY related_id
),
destinations AS (
    SELECT related_id AS source, amount, refunded FROM payments LEFT JOIN refunds USING (id)
    WHERE kind = 'payout' AND related_id IS NOT NULL
),
flows AS (
    SELECT 'exchange' AS channel, p.currency, p.amount AS paid, r.refunded, provider.currency AS target,
           d.amount AS delivered, d.refunded AS returned
    FROM payments p JOIN participants provider ON provider.id = order_provider
        LEFT JOIN destinations d ON d.source = p.id LEFT JOIN refunds r ON r.id = p.id
    WHERE is_chosen(day)
    UNION ALL
    SELECT 'card', p.currency, amount, refunded, p.currency, amount, refunded
    FROM payments p JOIN participants network ON network.id = debtor LEFT JOIN refunds r ON r.id = p.id
    WHERE is_chosen(day) AND network.kind = 'crossBorderGateway' AND p.kind <> 'refund' AND order_provider IS NULL
)
SELECT channel, count(*) AS payments, currency AS payerCurrency, sum(paid) AS paidMinorUnits,
       coalesce(sum(refunded), 0) AS refundedToPayersMinorUnits, target AS payeeCurrency,
       coalesce(sum(delivered), 0) AS deliveredMinorUnits, coalesce(sum(returned), 0) AS refundedByPayeesMinorUnits
FROM flows GROUP BY channel, currency, target ORDER BY payments DESC, channel, currency, target
