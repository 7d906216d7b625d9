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

  platforms:
    uses: ./.github/workflows/platforms.yml

  checks:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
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
      - uses: actions/upload-artifact@v7
        with:
          name: notes
          path: target/dist/notes.md

  release:
    needs: [test, platforms, checks]
    runs-on: ubuntu-latest
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      - name: Publish the image
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,}
          version=${GITHUB_REF_NAME#v}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          for architecture in amd64 arm64; do
            docker load --input "$architecture.tar"
            docker tag "wolfden:$architecture" "$image:$version-$architecture"
            docker push "$image:$version-$architecture"
          done
          docker buildx imagetools create --tag "$image:$version" --tag "$image:latest" "$image:$version"-{amd64,arm64}
          echo "Container image: $image:$version" >>notes.md
      - name: Publish the packages
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum wolfden* >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "Wolfden ${GITHUB_REF_NAME#v}" --notes-file notes.md \
            wolfden* SHA256SUMS
