-- A sender chooses a payment's `kind`, `merchant`, `related_id` and `day`. These views say what is really so, and rules
-- and traces rely only on them. Both engines read this file, after their own views.

-- An account is a merchant's if the directory says so, whatever a payment states.
CREATE TEMPORARY VIEW merchant_accounts AS
SELECT acquirer AS participant, account, min(name) AS name FROM merchants WHERE status <> 'suspended' AND account <> 0
GROUP BY acquirer, account;

-- The payments of the kind `refund`. One is verified if it goes back between the two accounts of its original, and does
-- not exceed it together with the earlier refunds.
CREATE TEMPORARY VIEW refunds AS
WITH stated AS (
    SELECT *, TRY_CAST(split_part(related_id, '-', 4) AS BIGINT) AS related_sequence FROM payments WHERE kind = 'refund'
),
-- Numbers are compared much faster than ids, which are text.
originals AS (
    SELECT concat_ws('-', debtor, instructing, replace(CAST(day AS STRING), '-', ''), sequence) AS id, debtor,
           debtor_account, creditor, creditor_account, amount,
           -- In place of a payer's account, a destination leg has the parties of its source leg. A refund copies them.
           CASE WHEN kind = 'payout' THEN TRY_CAST(split_part(related_id, '-', 2) AS DECIMAL(20, 0)) * 4294967296
               + TRY_CAST(split_part(related_id, '-', 1) AS BIGINT) END AS source_parties
    FROM outcomes
    WHERE sequence IN (SELECT related_sequence FROM stated) AND outcome = 'accepted' AND kind <> 'refund'
),
compared AS (
    SELECT r.*, sum(CAST(r.amount AS DECIMAL(38, 0))) OVER (
        PARTITION BY r.related_id, r.debtor, r.debtor_account, r.creditor, r.creditor_account
        ORDER BY r.time, r.log_index, r.slot ROWS UNBOUNDED PRECEDING) - coalesce(o.amount, 0) AS excess
    FROM stated r LEFT JOIN originals o
      ON o.id = r.related_id AND o.creditor = r.debtor AND o.creditor_account = r.debtor_account
         AND o.debtor = r.creditor AND r.creditor_account IN (o.debtor_account, o.source_parties)
)
SELECT *, excess <= 0 AS is_verified FROM compared;

-- All payments but the verified refunds. Here `day` is the day of the ledger's time, in UTC.
CREATE TEMPORARY VIEW transfers AS
SELECT t.*, CAST(time AS DATE) AS day, m.account IS NOT NULL AS to_merchant
FROM (
    SELECT id, time, debtor, debtor_account, creditor, creditor_account, amount, currency, merchant
    FROM payments WHERE kind <> 'refund'
    UNION ALL
    SELECT id, time, debtor, debtor_account, creditor, creditor_account, amount, currency, merchant
    FROM refunds WHERE NOT is_verified
) t LEFT JOIN merchant_accounts m ON m.participant = t.creditor AND m.account = t.creditor_account;
