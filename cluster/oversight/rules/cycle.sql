-- Similar amounts go round a ring of accounts that are no merchants'. Each account of the ring gets an alert.
-- Figure: the number of hops.
-- Needs history.
WITH RECURSIVE thresholds AS (
    SELECT 2 AS fewest_hops,
           12 AS most_hops,  -- below 100
           5 AS period_days,
           25 AS percent_apart,  -- of the larger amount, from one hop to the next
           50 AS busiest  -- an account with more transfers in a day, in or out, is a hub and is left out
),
relays AS (
    SELECT debtor AS participant, debtor_account AS account FROM payments
    INTERSECT SELECT creditor, creditor_account FROM payments
),
counted AS (
    SELECT id, day, time, debtor, debtor_account, creditor, creditor_account, amount, currency,
           count(*) OVER (PARTITION BY debtor, debtor_account, day) AS debits,
           count(*) OVER (PARTITION BY creditor, creditor_account, day) AS credits
    FROM transfers
    SEMI JOIN relays a ON a.participant = debtor AND a.account = debtor_account
    SEMI JOIN relays b ON b.participant = creditor AND b.account = creditor_account
    WHERE NOT to_merchant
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
-- A walk carries its path, because Spark repeats the whole recursion for each mention of `walks`.
walks AS (
    SELECT debtor AS home, debtor_account AS home_account, 1 AS hop, false AS is_home, id, id AS path,
           day AS first_day, day AS last_day
    FROM hops WHERE id IN (SELECT previous FROM successors)
    UNION ALL
    SELECT home, home_account, hop + 1, s.creditor = home AND s.creditor_account = home_account, s.id,
           path || ' ' || s.id, least(first_day, s.day), greatest(last_day, s.day)
    FROM walks w JOIN successors s ON s.previous = w.id CROSS JOIN thresholds WHERE NOT is_home AND hop < most_hops
),
rings AS (
    SELECT path, hop, last_day FROM walks CROSS JOIN thresholds
    WHERE is_home AND hop >= fewest_hops AND last_day < first_day + period_days
),
places AS (SELECT CAST(n AS INTEGER) AS n FROM range(1, 100) t(n))
SELECT last_day AS day, debtor AS participant, debtor_account AS account, currency, hop AS figure,
       split_part(path, ' ', b.n) AS payment
FROM rings JOIN places a ON a.n <= hop JOIN hops ON id = split_part(path, ' ', a.n) JOIN places b ON b.n <= hop
