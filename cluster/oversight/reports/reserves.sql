-- Reserves
-- What each payment institution has declared that it owes its customers, and what it holds: its funds at the
-- settlement agent and its unsettled net positions, when the day's last window was exported. Due is what the central
-- bank has to collect from it for the day's windows.
WITH windows AS (
    -- Around midnight a window has ids of two days. It belongs to the day that has the most.
    SELECT settlement_window, first(day ORDER BY ids DESC, day) AS day
    FROM (SELECT settlement_window, day, count(*) AS ids FROM outcomes WHERE outcome = 'accepted' GROUP BY ALL)
    GROUP BY settlement_window
),
days AS (
    SELECT day, max(settlement_window) AS settlement_window FROM windows WHERE is_chosen(day) GROUP BY day
),
dues AS (
    SELECT day, participant, sum(due) AS due FROM reports JOIN windows USING (settlement_window) GROUP BY ALL
),
held AS (
    SELECT day, id AS participant, prefunded + settled + unsettled AS held
    FROM days CROSS JOIN participants LEFT JOIN positions
        ON positions.settlement_window = days.settlement_window AND positions.participant = id
    WHERE kind = 'paymentInstitution'
)
SELECT day, participant, name,
       CASE WHEN owed IS NULL THEN 'undeclared' WHEN held IS NULL THEN 'unknown'
            WHEN owed > held THEN 'shortfall' ELSE 'covered' END AS finding,
       currency, owed AS owedMinorUnits, held AS heldMinorUnits,
       CASE WHEN owed > held THEN owed - held END AS shortfallMinorUnits, nullif(due, 0) AS dueMinorUnits
FROM held FULL JOIN (FROM declarations WHERE is_chosen(day)) USING (day, participant)
    LEFT JOIN dues USING (day, participant) JOIN participants ON id = participant
ORDER BY list_position(['shortfall', 'undeclared', 'unknown', 'covered'], finding), day DESC, participant
