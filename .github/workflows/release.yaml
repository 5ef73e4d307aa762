# Publishes a release when you push its tag. `build` builds the files for each processor twice on a runner of that kind, compares
# them and tests them, while `check` runs all other checks. If both pass, `publish` attests the files of `build` and uploads them.
# A manual run does everything except attest and upload them.
name: release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
    inputs:
      version:
        description: The version in Cargo.toml
        required: true
permissions: {}
env:
  RELEASE: ${{ inputs.version || github.ref_name }}
jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      # The runner's rustup installs the pinned toolchain without these components.
      - run: rustup toolchain install --no-self-update && rustup component add clippy rustfmt
      - run: sudo .ci/tools
      # Some tests need root.
      - run: >-
          sudo --preserve-env=PATH,HOME,CARGO_HOME,RUSTUP_HOME env "PATH=$PATH"
          cargo xtask release --dry-run "${RELEASE#v}"
  build:
    strategy:
      # A failure on one processor must not hide the result of the other.
      fail-fast: false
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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: rustup toolchain install --no-self-update
      - run: sudo .ci/tools packages
      # Tests of the packages need root.
      - run: >-
          sudo --preserve-env=PATH,HOME,CARGO_HOME,RUSTUP_HOME env "PATH=$PATH"
          cargo xtask release --dry-run --packages-only "${RELEASE#v}"
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: ${{ matrix.processor }}
          path: target/package/downloads
          if-no-files-found: error
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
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
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          path: built
      - name: Put all files beside one list of their sums
        run: |
          mkdir downloads
          cat built/*/SHA256SUMS > downloads/SHA256SUMS
          mv built/*/telemetry-* downloads
          cd downloads
          sha256sum --check SHA256SUMS
      # A manual run can start from a tag, too, so these steps check the event instead of the ref.
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        if: github.event_name == 'push'
        with:
          subject-checksums: downloads/SHA256SUMS
      - run: >-
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "$GITHUB_REF_NAME"
          --notes-file built/notes/release-notes.md downloads/*
        if: github.event_name == 'push'
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
