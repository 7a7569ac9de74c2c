-- Large values
-- Payments of at least 5,000,000 minor units, which is CNY 50,000.00. The rule large-value adds up an account's day.
SELECT id AS payment, strftime(time, '%Y-%m-%d %H:%M:%S') AS time, kind,
       debtor, token_text(debtor_account) AS payerToken,
       creditor, token_text(creditor_account) AS payeeToken, currency, amount AS amountMinorUnits
FROM payments WHERE is_chosen(day) AND amount >= 5000000
ORDER BY amount DESC, id
