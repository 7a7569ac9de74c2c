# Suanpan's image. Build it in the top folder of an unpacked release archive:
#   docker build --tag suanpan --file share/doc/suanpan/Dockerfile .

# 'suanpan oversight' needs DuckDB's program. Debian 12 has no package, so it comes from the makers' package on PyPI.
# The checksums are those for x86-64 and ARM64.
FROM debian:12-slim AS duckdb
RUN apt-get update && apt-get install -y --no-install-recommends python3-pip
RUN echo duckdb-cli==2.0.1 \
        --hash=sha256:44131cf22c717febcb9bb9f1ae117690f1e2ff6947a3154150ddf2ad40d8b31b \
        --hash=sha256:0086b3175b3bb7867fcc26558729c1764b61eb86f968fb14a7a4eac66105e028 >/requirements.txt \
    && pip install --require-hashes --requirement /requirements.txt --target /package \
    && install /package/duckdb_cli/duckdb /duckdb

FROM debian:12-slim
# Health checks and the scripts of the Helm chart use curl and jq.
RUN apt-get update \
    && apt-get install -y --no-install-recommends curl jq tini \
        libssl3 libxml2 libqrencode4 libsqlite3-0 libpq5 libjansson4 \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --uid 10001 --user-group --home-dir /var/lib/suanpan suanpan \
    && install --directory --owner suanpan --group suanpan /var/lib/suanpan
COPY --from=duckdb /duckdb /usr/local/bin/
COPY bin/suanpan /usr/local/bin/
COPY share/doc/suanpan/licences /usr/local/share/doc/suanpan/licences
# By its number, so that Kubernetes can tell that it is not root.
USER 10001:10001
WORKDIR /var/lib/suanpan
# The first process of a container must pass signals on, and collect the processes whose parent has ended.
ENTRYPOINT ["tini", "--", "suanpan"]
CMD ["--help"]
