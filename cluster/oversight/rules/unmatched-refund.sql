-- A refund has no original between the same two accounts, or an original's refunds exceed it. Blocks let refunds pass,
-- and the ledger does not know their originals. The alert is for the account that gets the money.
-- Figure: the excess, in minor units. There are no thresholds.
WITH refunds AS (
    SELECT id, related_id, day, debtor, debtor_account, creditor, creditor_account, amount, currency
    FROM payments
    WHERE kind = 'refund' AND (
        -- An archive that begins later than the network lacks the originals up to its first day.
        (SELECT min(settlement_window) FROM reports) = 1
        OR split_part(related_id, '-', 3) > (SELECT replace(CAST(min(day) AS STRING), '-', '') FROM payments))
),
sums AS (
    SELECT related_id, debtor, debtor_account, creditor, creditor_account, sum(amount) AS refunded
    FROM refunds GROUP BY related_id, debtor, debtor_account, creditor, creditor_account
),
excesses AS (
    SELECT s.*, refunded - coalesce(o.amount, 0) AS figure
    FROM sums s LEFT JOIN payments o
      ON o.id = s.related_id AND o.creditor = s.debtor AND o.creditor_account = s.debtor_account
         -- An exchange's destination leg has no payer's account.
         AND (o.debtor_account = s.creditor_account OR (o.kind = 'payout' AND o.related_id IS NOT NULL))
    WHERE refunded > coalesce(o.amount, 0)
)
SELECT day, creditor AS participant, creditor_account AS account, currency, figure, id AS payment
FROM refunds JOIN excesses USING (related_id, debtor, debtor_account, creditor, creditor_account)
