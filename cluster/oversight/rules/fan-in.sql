-- A mule: many accounts pay one that is no merchant's, and the money leaves again.
-- Figure: the number of payers.
WITH thresholds AS (
    SELECT 8 AS fewest_payers,
           5 AS period_days,  -- business days, with that of the alert
           50 AS percent_passed_on
),
candidates AS (
    SELECT creditor, creditor_account FROM payments
    WHERE merchant = 0 AND kind <> 'refund' AND creditor_account <> 0
    GROUP BY creditor, creditor_account HAVING count(*) >= (SELECT fewest_payers FROM thresholds)
),
moves AS (
    SELECT creditor AS participant, creditor_account AS account, debtor, debtor_account, day, time, amount, currency,
           id, true AS is_credit
    FROM payments JOIN candidates USING (creditor, creditor_account) WHERE merchant = 0 AND kind <> 'refund'
    UNION ALL
    SELECT debtor, debtor_account, debtor, debtor_account, day, time, amount, currency, id, false
    FROM payments p JOIN candidates c ON p.debtor = c.creditor AND p.debtor_account = c.creditor_account
    WHERE kind <> 'refund'
),
periods AS (
    SELECT DISTINCT participant, account, day - period_days + 1 AS first_day, day AS last_day
    FROM moves CROSS JOIN thresholds
),
fans AS (
    SELECT participant, account, last_day, count(DISTINCT (debtor, debtor_account)) AS figure,
           sum(amount) AS received, min(time) AS since
    FROM periods JOIN moves USING (participant, account) WHERE is_credit AND day BETWEEN first_day AND last_day
    GROUP BY participant, account, last_day
),
proof AS (
    SELECT last_day AS day, participant, account, currency, figure, id AS payment, received,
           sum(CASE WHEN is_credit THEN 0 ELSE amount END) OVER (PARTITION BY participant, account, last_day) AS paid
    FROM fans JOIN moves USING (participant, account)
    WHERE figure >= (SELECT fewest_payers FROM thresholds) AND time >= since AND day <= last_day
)
SELECT day, participant, account, currency, figure, payment FROM proof
WHERE paid >= received / 100 * (SELECT percent_passed_on FROM thresholds)
