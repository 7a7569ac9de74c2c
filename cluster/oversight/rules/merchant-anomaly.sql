-- A merchant takes far more in an hour than in its earlier hours. In its first hour, it is compared with as many
-- average purchases. An account that payments only call a merchant's is examined too.
-- Needs history.
-- Figure: the hour's takings, in minor units.
WITH thresholds AS (
    SELECT 10 AS times_usual,
           10 AS fewest_payments,
           2000000 AS least_takings  -- minor units
),
hours AS (
    SELECT creditor, creditor_account, currency, date_trunc('hour', time) AS hour_start,
           sum(amount) AS takings, count(*) AS purchases
    FROM transfers WHERE to_merchant OR merchant <> 0
    GROUP BY creditor, creditor_account, currency, date_trunc('hour', time)
),
averages AS (SELECT currency, sum(takings) / sum(purchases) AS average FROM hours GROUP BY currency),
candidates AS (
    SELECT DISTINCT creditor, creditor_account FROM hours CROSS JOIN thresholds
    WHERE takings >= least_takings AND purchases >= fewest_payments
),
compared AS (
    SELECT *, avg(takings) OVER (
        PARTITION BY creditor, creditor_account ORDER BY hour_start
        ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS usual
    FROM hours JOIN candidates USING (creditor, creditor_account)
),
unusual AS (
    SELECT creditor, creditor_account, hour_start, takings
    FROM compared JOIN averages USING (currency) CROSS JOIN thresholds
    WHERE takings >= least_takings AND purchases >= fewest_payments
      AND takings >= times_usual * coalesce(usual, purchases * average)
)
SELECT day, creditor AS participant, creditor_account AS account, currency, takings AS figure, id AS payment
FROM transfers JOIN unusual USING (creditor, creditor_account)
WHERE date_trunc('hour', time) = hour_start
