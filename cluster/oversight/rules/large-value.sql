-- An account pays or gets a large sum in a day. The takings of merchants are left to merchant-anomaly.
-- Figure: the sum, in minor units.
-- Needs history.
WITH thresholds AS (
    SELECT 50000000 AS daily_sum  -- minor units
),
paid AS (
    SELECT debtor, debtor_account, day, sum(amount) AS figure
    FROM transfers
    GROUP BY debtor, debtor_account, day HAVING sum(amount) >= (SELECT daily_sum FROM thresholds)
),
received AS (
    SELECT creditor, creditor_account, day, sum(amount) AS figure
    FROM transfers WHERE NOT to_merchant
    GROUP BY creditor, creditor_account, day HAVING sum(amount) >= (SELECT daily_sum FROM thresholds)
)
SELECT day, debtor AS participant, debtor_account AS account, currency, figure, id AS payment
FROM transfers JOIN paid USING (debtor, debtor_account, day)
UNION ALL
SELECT day, creditor, creditor_account, currency, figure, id
FROM transfers JOIN received USING (creditor, creditor_account, day) WHERE NOT to_merchant
