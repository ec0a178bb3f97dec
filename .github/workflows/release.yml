# Publishes a release when a tag such as v0.4.0 is pushed: the files of deploy/release, the manual's site and the image.
# CONTRIBUTING.md has the steps.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  # The rust-version of Cargo.toml.
  RUSTUP_TOOLCHAIN: "1.100"

jobs:
  check:
    runs-on: ubuntu-24.04
    outputs:
      version: ${{ steps.version.outputs.version }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Compare the tag with the checkout's version
        id: version
        run: |
          version="${GITHUB_REF_NAME#v}"
          has() { grep -qxE "$2" "$1" || { echo "::error file=$1::no line matches $2"; exit 1; }; }
          has Cargo.toml "version = \"$version\""
          has worker/Cargo.toml "version = \"$version\""
          has deploy/helm/meridian/Chart.yaml "appVersion: \"$version\""
          has CHANGELOG.md "## $version"
          echo "version=$version" >>"$GITHUB_OUTPUT"

  files:
    needs: check
    runs-on: ubuntu-24.04
    env:
      VERSION: ${{ needs.check.outputs.version }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
      - name: Install the tools
        run: |
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends musl-tools binutils
          rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --target x86_64-unknown-linux-musl
          .ci/mdbook
      - name: Build the site
        run: docs/build-site "target/meridian-manual-$VERSION"
      - name: Build the archives and packages
        run: deploy/release target/dist
      - name: Add the site and the chart
        working-directory: target/dist
        run: |
          tar -czf "meridian-manual-$VERSION.tar.gz" -C .. "meridian-manual-$VERSION"
          helm package ../../deploy/helm/meridian
          sha256sum "meridian-manual-$VERSION.tar.gz" "meridian-$VERSION.tgz" >>SHA256SUMS
      - uses: actions/upload-artifact@v4
        with:
          name: files
          path: target/dist
          if-no-files-found: error

  image:
    # No image is pushed unless the files could be built.
    needs: [check, files]
    runs-on: ubuntu-24.04
    permissions:
      contents: read
      packages: write
    env:
      VERSION: ${{ needs.check.outputs.version }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Build and push the image
        env:
          TOKEN: ${{ github.token }}
        run: |
          image="ghcr.io/${GITHUB_REPOSITORY,,}:$VERSION"
          docker build --file deploy/Dockerfile --tag "$image" \
              --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
          docker run --rm "$image" --version
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          docker push "$image"

  publish:
    needs: [check, files, image]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    env:
      VERSION: ${{ needs.check.outputs.version }}
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: files
          path: dist
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          changelog="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md"
          gh release create "$GITHUB_REF_NAME" dist/* --repo "$GITHUB_REPOSITORY" --verify-tag --title "Meridian $VERSION" \
              --notes "Read the [changelog]($changelog) before you upgrade. The image is \`ghcr.io/${GITHUB_REPOSITORY,,}:$VERSION\`."
