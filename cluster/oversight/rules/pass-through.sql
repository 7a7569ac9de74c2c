-- Money passes straight through an account that is no merchant's: a credit that is far above its usual amounts
-- soon leaves again, in one payment of about the same amount.
-- Figure: the credit, in minor units.
-- Needs history.
WITH thresholds AS (
    SELECT 5 AS period_days,
           5 AS percent_apart,  -- of the credit
           2 AS times_usual,  -- the usual amount is the average of the account's earlier transfers, in and out
           50 AS busiest  -- an account with more transfers in a day is a hub, and is left to the other rules
),
relays AS (
    SELECT debtor AS participant, debtor_account AS account FROM payments
    INTERSECT SELECT creditor, creditor_account FROM payments
),
moves AS (
    SELECT participant, account, day, time, amount, currency, id, true AS is_credit
    FROM transfers JOIN relays ON participant = creditor AND account = creditor_account WHERE NOT to_merchant
    UNION ALL
    SELECT participant, account, day, time, amount, currency, id, false
    FROM transfers JOIN relays ON participant = debtor AND account = debtor_account WHERE NOT to_merchant
),
compared AS (
    SELECT *, avg(amount) OVER (
        PARTITION BY participant, account ORDER BY time, id ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS usual,
        count(*) OVER (PARTITION BY participant, account, day) AS in_day
    FROM moves
),
pairs AS (
    SELECT d.day, participant, account, c.currency, c.amount AS figure, c.id AS credit, d.id AS debit
    FROM compared c JOIN moves d USING (participant, account) CROSS JOIN thresholds
    WHERE c.is_credit AND c.in_day <= busiest AND c.amount >= times_usual * coalesce(c.usual, 0)
      AND NOT d.is_credit AND d.time >= c.time AND d.id <> c.id AND d.day < c.day + period_days
      AND abs(d.amount - c.amount) * 100 <= c.amount * percent_apart
)
SELECT day, participant, account, currency, figure, credit AS payment FROM pairs
UNION ALL
SELECT day, participant, account, currency, figure, debit FROM pairs
