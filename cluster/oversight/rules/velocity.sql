-- An account pays many times within minutes. Regular payments, such as wages, do not count: the last payment to the
-- same payee was before yesterday, and at least half as large.
-- Figure: the number of payments in all such periods of the day.
WITH thresholds AS (
    SELECT 20 AS fewest_payments,
           INTERVAL '10' MINUTE AS period
),
candidates AS (
    SELECT debtor, debtor_account FROM payments
    GROUP BY debtor, debtor_account HAVING count(*) >= (SELECT fewest_payments FROM thresholds)
),
compared AS (
    SELECT *, day > lag(day) OVER pair + 1 AND amount <= 2 * lag(amount) OVER pair AS is_regular
    FROM transfers JOIN candidates USING (debtor, debtor_account)
    WINDOW pair AS (PARTITION BY debtor, debtor_account, creditor, creditor_account ORDER BY time, id)
),
numbered AS (
    SELECT debtor AS participant, debtor_account AS account, day, time, currency, id,
           row_number() OVER (PARTITION BY debtor, debtor_account ORDER BY time, id) AS n
    FROM compared WHERE is_regular IS NOT TRUE
),
starts AS (
    SELECT participant, account, n AS first_n, time + period AS until, n + fewest_payments - 1 AS n
    FROM numbered CROSS JOIN thresholds
),
bursts AS (
    SELECT participant, account, first_n AS n, until
    FROM starts JOIN numbered USING (participant, account, n) WHERE time <= until
),
covered AS (
    SELECT *, max(until) OVER (PARTITION BY participant, account ORDER BY n) AS burst_end
    FROM numbered LEFT JOIN bursts USING (participant, account, n)
)
SELECT day, participant, account, currency, id AS payment,
       count(*) OVER (PARTITION BY participant, account, day) AS figure
FROM covered WHERE time <= burst_end
