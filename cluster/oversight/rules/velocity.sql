-- An account pays many times within minutes. Payouts and refunds come in batches, and do not count.
-- Figure: the number of payments in the day's first such period.
WITH thresholds AS (
    SELECT 20 AS fewest_payments,
           INTERVAL '10' MINUTE AS period
),
candidates AS (
    SELECT debtor, debtor_account FROM payments WHERE kind NOT IN ('payout', 'refund') AND debtor_account <> 0
    GROUP BY debtor, debtor_account HAVING count(*) >= (SELECT fewest_payments FROM thresholds)
),
numbered AS (
    SELECT debtor AS participant, debtor_account AS account, day, time, currency, id,
           row_number() OVER (PARTITION BY debtor, debtor_account ORDER BY time, id) AS n
    FROM payments JOIN candidates USING (debtor, debtor_account) WHERE kind NOT IN ('payout', 'refund')
),
starts AS (
    SELECT participant, account, time AS since, time + period AS until, n + fewest_payments - 1 AS n
    FROM numbered CROSS JOIN thresholds
),
bursts AS (
    SELECT participant, account, day AS last_day, min(since) AS since, min(until) AS until
    FROM starts JOIN numbered USING (participant, account, n) WHERE time <= until
    GROUP BY participant, account, day
)
SELECT last_day AS day, participant, account, currency, id AS payment,
       count(*) OVER (PARTITION BY participant, account, last_day) AS figure
FROM bursts JOIN numbered USING (participant, account) WHERE time BETWEEN since AND until
