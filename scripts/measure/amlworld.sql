-- Makes a file for `suanpan oversight replay` from IBM's AMLworld, and spreads an honest load over the same days.
-- Variables: `data` (AMLworld's folder), `honest` (the load's archive), `part` (odd attempts: 1, even ones: 0).
WITH rates (payment_currency, per_dollar) AS (
    VALUES ('US Dollar', 1), ('Euro', 0.85), ('Yuan', 6.7), ('Yen', 105), ('Rupee', 73), ('Ruble', 78),
           ('UK Pound', 0.77), ('Canadian Dollar', 1.32), ('Australian Dollar', 1.41), ('Mexican Peso', 21),
           ('Brazil Real', 5.6), ('Swiss Franc', 0.92), ('Shekel', 3.4), ('Saudi Riyal', 3.75), ('Bitcoin', 0.000084)
),
patterns AS (
    SELECT epoch(strptime(timestamp, '%Y/%m/%d %H:%M')) AS time, from_bank || ':' || from_account AS payer,
           to_bank || ':' || to_account AS payee, amount_paid::DOUBLE / per_dollar * 6.7 AS amount,
           lower(pattern) AS pattern, attempt::INTEGER AS attempt
    FROM read_csv(getvariable('data') || '/patterns.csv', all_varchar = true) JOIN rates USING (payment_currency)
),
honest AS (
    SELECT *, percent_rank() OVER (ORDER BY sequence) AS share
    FROM read_parquet(getvariable('honest') || '/payments/*/*.parquet') WHERE outcome = 'accepted'
),
span AS (SELECT min(time) AS first, max(time) - min(time) AS length FROM patterns)
SELECT time::BIGINT AS time, payer, payee, amount::DECIMAL(18, 2) AS amount, NULL AS merchant, pattern,
       attempt AS payer_attempt, attempt AS payee_attempt
FROM patterns WHERE attempt % 2 = getvariable('part')
UNION ALL
SELECT (first + length * share)::BIGINT, debtor_account::VARCHAR, creditor_account::VARCHAR,
       (amount / 100)::DECIMAL(18, 2), nullif(merchant, 0)::VARCHAR, NULL, NULL, NULL
FROM honest, span
ORDER BY ALL
