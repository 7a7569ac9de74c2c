-- Activity
-- Accepted and rejected payments, by ledger time.
WITH span AS (
    SELECT min(epoch_ms(time)) // 1000 AS first, max(epoch_ms(time)) // 1000 AS last, (last - first) // 200 + 1 AS step
    FROM attempts
),
counts AS (
    SELECT (epoch_ms(time) // 1000 - first) // step AS period, count(*) FILTER (outcome = 'accepted') AS accepted,
           count(*) - accepted AS rejected
    FROM attempts CROSS JOIN span GROUP BY period
)
SELECT first + period * step AS unixTime, step AS seconds, coalesce(accepted, 0) AS accepted,
       coalesce(rejected, 0) AS rejected
FROM (SELECT *, unnest(range((last - first) // step + 1)) AS period FROM span) LEFT JOIN counts USING (period)
ORDER BY period
