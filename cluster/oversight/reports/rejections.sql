-- Rejections
-- By the participant that was to pay, and by reason. The code is that of ISO 20022.
SELECT debtor AS participant, name, outcome AS reason, code, count(*) AS rejected
FROM attempts LEFT JOIN reasons USING (outcome) LEFT JOIN participants ON participants.id = debtor
WHERE outcome <> 'accepted'
GROUP BY ALL ORDER BY rejected DESC, debtor, reason
