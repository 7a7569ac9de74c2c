-- One hop of a trace: the payments that take the money out of the accounts that it has just reached.
-- `steps` has the payments of the trace so far. `traced` is the stolen part of one, and `arrived` is what the last hop
-- has added to it. `limits` has one row.
WITH arrivals AS (
    SELECT creditor AS debtor, creditor_account AS debtor_account, time, shard, log_index, slot, arrived AS change
    FROM steps WHERE arrived > 0
),
-- A payment has room only for what is not traced yet. So no money is counted twice.
departures AS (
    SELECT p.*, coalesce(steps.traced, 0) - p.amount AS change
    FROM payments p SEMI JOIN arrivals USING (debtor, debtor_account) LEFT JOIN steps ON steps.id = p.id
    WHERE p.time BETWEEN (SELECT min(time) FROM arrivals) AND (SELECT deadline FROM limits)
      -- What a merchant pays to its suppliers is its own money. Only a refund takes the stolen money out again.
      AND ((SELECT suspects_merchants FROM limits)
           OR NOT EXISTS (FROM merchant_accounts m WHERE m.participant = p.debtor AND m.account = p.debtor_account)
           OR (p.kind = 'refund' AND p.related_id IN (SELECT id FROM steps)))
),
balances AS (
    SELECT *, sum(change) OVER earlier AS balance FROM (FROM arrivals UNION ALL BY NAME FROM departures)
    WINDOW earlier AS (PARTITION BY debtor, debtor_account ORDER BY time, shard, log_index, slot
                       ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING)
),
-- Below zero, the account has paid with other money. So the stolen money is the balance above its lowest point.
parts AS (
    SELECT *, least(-change, coalesce(balance - least(min(balance) OVER earlier, 0), 0)) AS part FROM balances
    WINDOW earlier AS (PARTITION BY debtor, debtor_account ORDER BY time, shard, log_index, slot
                       ROWS UNBOUNDED PRECEDING)
)
FROM parts WHERE part > 0
