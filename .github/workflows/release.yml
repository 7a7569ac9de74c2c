name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      # The oldest system on which the program must run.
      image: swift:6.3-bookworm
      # The test of the release makes mount, process and network namespaces.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: The tag, the file VERSION and the changelog agree
        run: |
          test "$GITHUB_REF_NAME" = "v$(cat VERSION)"
          grep -E "^## $(cat VERSION) \([0-9-]{10}\)$" CHANGELOG.md
      - name: Let git read a checkout that belongs to another user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: scripts/check/verify.sh release
      - name: The program names this commit, unmodified
        run: .build/full/release/suanpan --version | grep -F "(commit $(git rev-parse --short=12 HEAD),"
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: .build/dist
          include-hidden-files: true
          if-no-files-found: error
          compression-level: 0

  # A job of its own, so that no code of the build gets a token that can write.
  draft:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: dist
      - name: Make a draft, which a maintainer publishes
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          version=$(cat VERSION)
          awk -v version="$version" '/^## / { found = $2 == version; next } found' CHANGELOG.md |
            sed "s|](docs/|]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs/|g" >notes.md
          gh release create "$GITHUB_REF_NAME" dist/* --draft --verify-tag --title "Suanpan $version" \
            --notes-file notes.md
