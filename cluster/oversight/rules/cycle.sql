-- Similar amounts go round a ring of accounts that are no merchants'. Each account of the ring gets an alert.
-- Figure: the number of hops.
WITH RECURSIVE thresholds AS (
    SELECT 3 AS fewest_hops,
           12 AS most_hops,
           5 AS period_days,
           25 AS percent_apart,  -- of the larger amount, from one hop to the next
           50 AS busiest  -- an account with more transfers in a day, in or out, is a hub and is left out
),
transfers AS (
    SELECT * FROM payments WHERE merchant = 0 AND kind <> 'refund' AND debtor_account <> 0 AND creditor_account <> 0
),
relays AS (
    SELECT debtor AS participant, debtor_account AS account FROM transfers
    INTERSECT SELECT creditor, creditor_account FROM transfers
),
counted AS (
    SELECT id, day, time, debtor, debtor_account, creditor, creditor_account, amount, currency,
           count(*) OVER (PARTITION BY debtor, debtor_account, day) AS debits,
           count(*) OVER (PARTITION BY creditor, creditor_account, day) AS credits
    FROM transfers
    SEMI JOIN relays a ON a.participant = debtor AND a.account = debtor_account
    SEMI JOIN relays b ON b.participant = creditor AND b.account = creditor_account
),
hops AS (SELECT * FROM counted WHERE greatest(debits, credits) <= (SELECT busiest FROM thresholds)),
-- A payment is followed by one other only. So the work grows with the payments, and not with the paths.
-- A later payment is preferred, but an account may also pay before it is paid.
choices AS (
    SELECT a.id AS previous, b.*,
           row_number() OVER (
               PARTITION BY a.id ORDER BY b.time < a.time, abs(b.amount - a.amount), b.time, b.id) AS choice
    FROM hops a JOIN hops b ON b.debtor = a.creditor AND b.debtor_account = a.creditor_account CROSS JOIN thresholds
    WHERE b.day > a.day - period_days AND b.day < a.day + period_days
      AND abs(b.amount - a.amount) * 100 <= greatest(a.amount, b.amount) * percent_apart
),
successors AS (SELECT * FROM choices WHERE choice = 1),
walks AS (
    SELECT id AS origin, debtor AS home, debtor_account AS home_account, 1 AS hop, false AS is_home, id, day, debtor,
           debtor_account, currency
    FROM hops WHERE id IN (SELECT previous FROM successors)
    UNION ALL
    SELECT origin, home, home_account, hop + 1, s.creditor = home AND s.creditor_account = home_account, s.id, s.day,
           s.debtor, s.debtor_account, s.currency
    FROM walks w JOIN successors s ON s.previous = w.id CROSS JOIN thresholds WHERE NOT is_home AND hop < most_hops
),
rings AS (
    SELECT origin, max(hop) AS figure, max(day) AS last_day FROM walks CROSS JOIN thresholds
    GROUP BY origin, fewest_hops, period_days
    HAVING bool_or(is_home) AND max(hop) >= fewest_hops AND max(day) < min(day) + period_days
)
SELECT last_day AS day, a.debtor AS participant, a.debtor_account AS account, a.currency, figure, b.id AS payment
FROM rings JOIN walks a USING (origin) JOIN walks b USING (origin)
