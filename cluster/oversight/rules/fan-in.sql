-- A mule: many accounts pay one that is no merchant's, and the money leaves again.
-- Figure: the number of payers. Each payment that names no payer's account counts as another payer.
WITH thresholds AS (
    SELECT 8 AS fewest_payers,
           5 AS period_days,  -- with the day of the alert
           50 AS percent_passed_on
),
candidates AS (
    SELECT creditor, creditor_account FROM payments
    GROUP BY creditor, creditor_account HAVING count(*) >= (SELECT fewest_payers FROM thresholds)
),
debits AS (
    SELECT t.* FROM transfers t
    SEMI JOIN candidates c ON t.debtor = c.creditor AND t.debtor_account = c.creditor_account
),
moves AS (
    SELECT creditor AS participant, creditor_account AS account, day, time, amount, currency, id, true AS is_credit,
           CASE WHEN debtor_account = 0 THEN id ELSE concat_ws(' ', debtor, debtor_account) END AS payer
    FROM transfers t SEMI JOIN debits d ON d.debtor = t.creditor AND d.debtor_account = t.creditor_account
    WHERE NOT to_merchant
    UNION ALL
    SELECT debtor, debtor_account, day, time, amount, currency, id, false, NULL FROM debits
),
periods AS (
    SELECT DISTINCT participant, account, day - period_days + 1 AS first_day, day AS last_day
    FROM moves CROSS JOIN thresholds
),
fans AS (
    SELECT participant, account, last_day, count(DISTINCT payer) AS figure, sum(amount) AS received, min(time) AS since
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
