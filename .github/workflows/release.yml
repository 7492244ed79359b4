# Publishes the command for people without Go, when a tag is pushed and its commit passes the release tier.
name: release
on:
  push:
    tags: ["*"]
permissions:
  contents: read
jobs:
  release-checks:
    uses: ./.github/workflows/linux.yml
    with:
      arguments: --release
  release:
    needs: release-checks
    permissions:
      contents: write
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27" # its newest patch, which go.mod doesn't name
          check-latest: true
      - run: bash .ci/run archive # again, with the toolchain that builds the published archives
      - name: Build for Linux, macOS and Windows, with checksums
        run: bash .ci/archives out
      - run: gh release create "$GITHUB_REF_NAME" out/quorumlab-* out/SHA256SUMS --verify-tag --notes "CHANGELOG.md says what is new, and docs/install.md how to install it."
        env:
          GH_TOKEN: ${{ github.token }}
