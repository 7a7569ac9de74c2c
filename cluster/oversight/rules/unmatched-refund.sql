-- A refund has no original between the same two accounts, or an original's refunds exceed it. Blocks let refunds pass,
-- and the ledger does not know their originals. The alert is for the account that gets the money.
-- Figure: the excess, in minor units. There are no thresholds.
-- Needs history.
SELECT CAST(time AS DATE) AS day, creditor AS participant, creditor_account AS account, currency, excess AS figure,
       id AS payment
FROM refunds WHERE NOT is_verified
