# The image for Docker Compose and Kubernetes. docs/operating/deployment.md, "Docker Compose", says how to make it.
FROM debian:12-slim
RUN apt-get update \
    && apt-get install -y --no-install-recommends curl jq libssl3 libxml2 libqrencode4 libsqlite3-0 libpq5 libjansson4 \
    && rm -rf /var/lib/apt/lists/*
# The program, and for the exporter also DuckDB's.
COPY bin/ /usr/local/bin/
USER 10001
