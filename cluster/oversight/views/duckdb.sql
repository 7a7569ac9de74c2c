-- What SQL sees of an archive. Each variable lists the files of the complete windows.
-- docs/reference/archive.md describes the columns.

CREATE VIEW outcomes AS
SELECT debtor || '-' || instructing || '-' || strftime(day, '%Y%m%d') || '-' || sequence AS id, *
FROM read_parquet(getvariable('outcomes'), hive_partitioning = false);

-- Outcomes that the cluster has lost in a disaster. They are in no other view.
CREATE VIEW lost AS
SELECT debtor || '-' || instructing || '-' || strftime(day, '%Y%m%d') || '-' || sequence AS id, *
FROM read_parquet(getvariable('lost'), hive_partitioning = false);

-- Deposits and withdrawals have no creditor, and some signings pay nothing.
CREATE VIEW payments AS SELECT * FROM outcomes WHERE outcome = 'accepted' AND creditor <> 0 AND amount > 0;

CREATE VIEW reports AS FROM read_parquet(getvariable('reports'), hive_partitioning = false);
CREATE VIEW positions AS FROM read_parquet(getvariable('positions'), hive_partitioning = false);
CREATE VIEW participants AS FROM read_parquet(getvariable('participants'), hive_partitioning = false);
CREATE VIEW merchants AS FROM read_parquet(getvariable('merchants'), hive_partitioning = false);
