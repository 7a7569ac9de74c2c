-- What SQL sees of an archive. Each variable lists the files that a query may read.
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

-- A column has a token as a signed number. Everywhere else, it is written as 0x and 16 hexadecimal digits.
CREATE MACRO token_text(number) AS '0x' || lpad(lower(hex(number::BIGINT)), 16, '0');
CREATE MACRO token(digits) AS digits::UBIGINT::BIT::BIGINT;
