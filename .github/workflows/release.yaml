# Publishes a release when you push its tag. `build` builds the files for each processor twice on a runner of that kind, compares
# them and tests them, while `check` runs all other checks. If both pass, `publish` attests the files of `build` and uploads them.
name: release
on:
  push:
    tags: ["v*"]
permissions: {}
jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      # The runner's rustup installs the pinned toolchain without these components.
      - run: rustup toolchain install --no-self-update && rustup component add clippy rustfmt
      - run: sudo .ci/tools
      # Some tests need root.
      - run: >-
          sudo --preserve-env=PATH,HOME,CARGO_HOME,RUSTUP_HOME env "PATH=$PATH"
          cargo xtask release --dry-run "${GITHUB_REF_NAME#v}"
  build:
    strategy:
      matrix:
        include:
          - processor: x86_64
            runner: ubuntu-24.04
          - processor: aarch64
            runner: ubuntu-24.04-arm
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 240
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      - run: rustup toolchain install --no-self-update
      - run: sudo .ci/tools packages
      # Tests of the packages need root.
      - run: >-
          sudo --preserve-env=PATH,HOME,CARGO_HOME,RUSTUP_HOME env "PATH=$PATH"
          cargo xtask release --dry-run --packages-only "${GITHUB_REF_NAME#v}"
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: ${{ matrix.processor }}
          path: target/package/downloads
          if-no-files-found: error
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        if: matrix.processor == 'x86_64'
        with:
          name: notes
          path: target/package/release-notes.md
          if-no-files-found: error
  publish:
    needs: [check, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      # Each artifact gets a directory of its own.
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          path: built
      - name: Put all files beside one list of their sums
        run: |
          mkdir downloads
          cat built/*/SHA256SUMS > downloads/SHA256SUMS
          mv built/*/telemetry-* downloads
          cd downloads
          sha256sum --check SHA256SUMS
      - uses: actions/attest-build-provenance@e8998f949152b193b063cb0ec769d69d929409be # v2.4.0
        with:
          subject-checksums: downloads/SHA256SUMS
      - run: >-
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "$GITHUB_REF_NAME"
          --notes-file built/notes/release-notes.md downloads/*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
