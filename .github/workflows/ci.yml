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
  slices:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - id: list
        run: echo "names=$(scripts/check/verify.sh --list | jq -Rnc '[inputs]')" >>"$GITHUB_OUTPUT"

  verify:
    needs: slices
    strategy:
      fail-fast: false
      matrix:
        slice: ${{ fromJSON(needs.slices.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      # Debian 12, because scripts/build/prerequisites.sh installs Debian's packages: Chromium, Prometheus, Valgrind.
      image: swift:6.3-bookworm
      # The cluster tests make network and mount namespaces, and cgroups. They also kill processes whose parents have
      # exited, so an init process must reap them.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: scripts/build/prerequisites.sh make:make
      - name: Let git read a checkout that belongs to another user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make verify SLICE=${{ matrix.slice }}

  # The README's two commands, as a user runs them: on the oldest and the newest Swift, and on arm64.
  user:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: ubuntu-24.04, image: "swift:6.2" }
          - { runner: ubuntu-24.04, image: "swift:latest" }
          - { runner: ubuntu-24.04-arm, image: "swift:6.3-bookworm" }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    container:
      image: ${{ matrix.image }}
      options: --init
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: scripts/build/prerequisites.sh make:make
      - run: make demo
      - run: make test
