-- An account pays many accounts that are no merchants'.
-- Figure: the number of payees.
WITH thresholds AS (
    SELECT 10 AS fewest_payees,
           5 AS period_days  -- business days, with that of the alert
),
candidates AS (
    SELECT debtor, debtor_account FROM payments WHERE merchant = 0 AND kind <> 'refund' AND debtor_account <> 0
    GROUP BY debtor, debtor_account HAVING count(*) >= (SELECT fewest_payees FROM thresholds)
),
transfers AS (
    SELECT debtor AS participant, debtor_account AS account, creditor, creditor_account, day, currency, id
    FROM payments JOIN candidates USING (debtor, debtor_account) WHERE merchant = 0 AND kind <> 'refund'
),
periods AS (
    SELECT DISTINCT participant, account, day - period_days + 1 AS first_day, day AS last_day
    FROM transfers CROSS JOIN thresholds
),
fans AS (
    SELECT participant, account, first_day, last_day, count(DISTINCT (creditor, creditor_account)) AS figure
    FROM periods JOIN transfers USING (participant, account) WHERE day BETWEEN first_day AND last_day
    GROUP BY participant, account, first_day, last_day
)
SELECT last_day AS day, participant, account, currency, figure, id AS payment
FROM fans JOIN transfers USING (participant, account)
WHERE figure >= (SELECT fewest_payees FROM thresholds) AND day BETWEEN first_day AND last_day
