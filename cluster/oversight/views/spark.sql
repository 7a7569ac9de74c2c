-- What Spark sees of an archive: the same as in duckdb.sql. Each variable is a glob of the files to read.

CREATE TEMPORARY VIEW outcome_files USING parquet OPTIONS (path ${outcomes});
CREATE TEMPORARY VIEW outcomes AS
SELECT concat_ws('-', debtor, instructing, date_format(day, 'yyyyMMdd'), sequence) AS id, * FROM outcome_files;

CREATE TEMPORARY VIEW payments AS SELECT * FROM outcomes WHERE outcome = 'accepted' AND creditor <> 0 AND amount > 0;

CREATE TEMPORARY VIEW reports USING parquet OPTIONS (path ${reports});
CREATE TEMPORARY VIEW positions USING parquet OPTIONS (path ${positions});
CREATE TEMPORARY VIEW participants USING parquet OPTIONS (path ${participants});
CREATE TEMPORARY VIEW merchants USING parquet OPTIONS (path ${merchants});
