-- Agreements signed
-- By the institution that may debit the payer. An agreement that was signed elsewhere never reaches the network.
SELECT instructing AS participant, name, count(*) AS requested, count(*) FILTER (outcome = 'accepted') AS signed,
       count(*) FILTER (outcome = 'accepted' AND amount > 0) AS withFirstPayment
FROM attempts LEFT JOIN participants ON participants.id = instructing
WHERE attempts.kind = 'sign'
GROUP BY ALL ORDER BY requested DESC, instructing
