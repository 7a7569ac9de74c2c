-- Purchases recovered by guidance
-- A purchase counts once, for the bank and the reason of its first failure. It is recovered if a later payment for it
-- is accepted. Failures that cannot be resumed are left out.
WITH RECURSIVE notes AS (
    -- A note has the id of the failed payment, with the highest bit of the sequence.
    SELECT concat_ws('-', debtor, instructing, strftime(day, '%Y%m%d'), sequence - (1::BIGINT << 47)) AS failed,
           related_id AS successor
    FROM outcomes WHERE kind = 'note' AND outcome = 'noted'
),
-- Refunds and destination legs have a related id, and are no purchases.
failures AS (
    SELECT id, debtor, outcome, guidance FROM attempts JOIN reasons USING (outcome)
    WHERE guidance <> 'none' AND related_id IS NULL AND id NOT IN (SELECT successor FROM notes)
),
-- UNION ends a cycle of wrong notes.
chains AS (
    SELECT id AS first, successor FROM failures JOIN notes ON failed = id
    UNION
    SELECT first, notes.successor FROM chains JOIN notes ON failed = chains.successor
),
paid AS (
    SELECT id FROM outcomes WHERE outcome = 'accepted' AND id IN (SELECT successor FROM chains)
),
purchases AS (
    SELECT first AS id, bool_or(successor IN (FROM paid)) AS is_paid FROM chains GROUP BY first
)
SELECT debtor AS participant, outcome AS reason, guidance, count(*) AS failed, count(is_paid) AS resumed,
       count(*) FILTER (is_paid) AS recovered
FROM failures LEFT JOIN purchases USING (id)
GROUP BY ALL ORDER BY failed DESC, debtor, reason
