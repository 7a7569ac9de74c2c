-- Makes a file for `suanpan oversight replay` from a run of IBM's AMLSim. The variable `data` names the run's folder.
-- A step is a day. The run labels accounts and names no patterns, so each labelled account is an attempt of its own.
WITH labelled AS (SELECT nodeid FROM read_csv(getvariable('data') || '/nodes.csv') WHERE isFraud = 1)
SELECT epoch(DATE '2017-01-01' + time::INTEGER)::BIGINT AS time, sourceNodeId AS payer, targetNodeId AS payee,
       value::DECIMAL(18, 2) AS amount, NULL AS merchant, NULL AS pattern, a.nodeid AS payer_attempt,
       b.nodeid AS payee_attempt
FROM read_csv(getvariable('data') || '/transactions.csv')
LEFT JOIN labelled a ON a.nodeid = sourceNodeId LEFT JOIN labelled b ON b.nodeid = targetNodeId
ORDER BY ALL
