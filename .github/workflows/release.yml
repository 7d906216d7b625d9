# A tag such as v0.1.0 becomes a release: CONTRIBUTING.md, "Making a release".
name: Release
on:
  push:
    tags: ['v*']
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/test.yml

  package:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    # The packages need the C library of the system that builds them, or a newer one.
    container:
      image: rust:1.95-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/tools
      - name: The tag is the version, and the changelog has its section
        run: |
          version=${GITHUB_REF_NAME#v}
          grep -qxF "version = \"$version\"" Cargo.toml
          mkdir -p target/dist
          awk -v version="$version" '/^## / { inside = ($2 == version); next } inside' CHANGELOG.md |
            sed -E "s|\]\(([^):]+)\)|]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/\1)|g" >target/dist/notes.md
          test -s target/dist/notes.md
      - run: apt-get update -qq && apt-get install -qq --no-install-recommends mmdebstrap
      - run: ./test.sh --full dist publish clone
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: target/dist

  release:
    needs: [test, package]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: packages
      - env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "Wolfden ${GITHUB_REF_NAME#v}" --notes-file notes.md \
            wolfden* SHA256SUMS
