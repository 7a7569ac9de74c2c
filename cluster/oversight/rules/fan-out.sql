-- An account pays many accounts that are no merchants', and far more than in its own past. Regular payments, such as
-- wages, do not count: the last payment to the same payee was before yesterday, and at least half as large.
-- Figure: the number of payees. Each payment that names no payee's account counts as another payee.
-- Needs history.
WITH thresholds AS (
    SELECT 10 AS fewest_payees,
           5 AS period_days,  -- with the day of the alert
           3 AS times_usual  -- the usual number is the average of all earlier periods
),
candidates AS (
    SELECT debtor, debtor_account FROM payments
    GROUP BY debtor, debtor_account HAVING count(*) >= (SELECT fewest_payees FROM thresholds)
),
compared AS (
    SELECT *, day > lag(day) OVER pair + 1 AND amount <= 2 * lag(amount) OVER pair AS is_regular
    FROM transfers JOIN candidates USING (debtor, debtor_account) WHERE NOT to_merchant
    WINDOW pair AS (PARTITION BY debtor, debtor_account, creditor, creditor_account ORDER BY time, id)
),
debits AS (
    SELECT debtor AS participant, debtor_account AS account, day, currency, id,
           CASE WHEN creditor_account = 0 THEN id ELSE concat_ws(' ', creditor, creditor_account) END AS payee
    FROM compared WHERE is_regular IS NOT TRUE
),
periods AS (
    SELECT DISTINCT participant, account, day - period_days + 1 AS first_day, day AS last_day
    FROM debits CROSS JOIN thresholds
),
fans AS (
    SELECT participant, account, first_day, last_day, count(DISTINCT payee) AS figure
    FROM periods JOIN debits USING (participant, account) WHERE day BETWEEN first_day AND last_day
    GROUP BY participant, account, first_day, last_day
),
unusual AS (
    SELECT f.participant, f.account, f.first_day, f.last_day, f.figure
    FROM fans f CROSS JOIN thresholds
    LEFT JOIN fans past ON past.participant = f.participant AND past.account = f.account AND past.last_day < f.first_day
    WHERE f.figure >= fewest_payees
    GROUP BY f.participant, f.account, f.first_day, f.last_day, f.figure, times_usual
    HAVING f.figure >= times_usual * coalesce(avg(past.figure), 0)
)
SELECT last_day AS day, participant, account, currency, figure, id AS payment
FROM unusual JOIN debits USING (participant, account) WHERE day BETWEEN first_day AND last_day
