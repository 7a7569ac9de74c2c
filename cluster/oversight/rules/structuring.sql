-- An account makes several payments in a day that stay just below a reporting limit.
-- Figure: the number of these payments.
WITH thresholds AS (
    SELECT 5000000 AS reporting_limit,  -- minor units
           10 AS percent_below,
           3 AS fewest_payments
),
just_below AS (
    SELECT day, debtor AS participant, debtor_account AS account, currency, id AS payment,
           count(*) OVER (PARTITION BY debtor, debtor_account, day) AS figure
    FROM transfers
    WHERE amount < (SELECT reporting_limit FROM thresholds)
      AND amount >= (SELECT reporting_limit - reporting_limit / 100 * percent_below FROM thresholds)
)
SELECT * FROM just_below WHERE figure >= (SELECT fewest_payments FROM thresholds)
