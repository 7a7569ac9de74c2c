name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      # Debian 12, because scripts/prerequisites.sh installs Debian's packages: Chromium, Prometheus, Valgrind.
      image: swift:6.3-bookworm
      # The cluster tests make network and mount namespaces, and cgroups. They also kill processes whose parents have
      # exited, so an init process must reap them.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Install make
        run: apt-get update && apt-get install -y --no-install-recommends make
      - name: Lint, test, simulate, inject faults
        run: .ci/run
