-- A merchant takes far more in an hour than in its earlier hours. In its first hour, it is compared with as many
-- average purchases.
-- Figure: the hour's takings, in minor units.
WITH thresholds AS (
    SELECT 10 AS times_usual,
           10 AS fewest_payments,
           2000000 AS least_takings  -- minor units
),
hours AS (
    SELECT creditor, creditor_account, merchant, currency, date_trunc('hour', time) AS hour_start,
           sum(amount) AS takings, count(*) AS purchases
    FROM payments WHERE merchant <> 0 AND kind <> 'refund'
    GROUP BY creditor, creditor_account, merchant, currency, date_trunc('hour', time)
),
averages AS (SELECT currency, sum(takings) / sum(purchases) AS average FROM hours GROUP BY currency),
candidates AS (
    SELECT DISTINCT merchant FROM hours CROSS JOIN thresholds
    WHERE takings >= least_takings AND purchases >= fewest_payments
),
compared AS (
    SELECT *, avg(takings) OVER (
        PARTITION BY creditor, creditor_account, merchant ORDER BY hour_start
        ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS usual
    FROM hours JOIN candidates USING (merchant)
),
unusual AS (
    SELECT creditor, creditor_account, merchant, hour_start, takings
    FROM compared JOIN averages USING (currency) CROSS JOIN thresholds
    WHERE takings >= least_takings AND purchases >= fewest_payments
      AND takings >= times_usual * coalesce(usual, purchases * average)
)
SELECT day, creditor AS participant, creditor_account AS account, currency, takings AS figure, id AS payment
FROM payments JOIN unusual USING (creditor, creditor_account, merchant)
WHERE date_trunc('hour', time) = hour_start AND kind <> 'refund'
