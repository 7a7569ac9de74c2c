-- Success rate
-- Payments by the participant that was to pay.
SELECT debtor AS participant, name, count(*) AS submitted, count(*) FILTER (outcome = 'accepted') AS accepted,
       submitted - accepted AS rejected, (100 * accepted / submitted)::DECIMAL(5, 2) AS percentAccepted
FROM attempts LEFT JOIN participants ON participants.id = debtor
GROUP BY debtor, name ORDER BY submitted DESC, debtor
