# Checks each pull request and `main`: everything on x86-64 Linux, and the tests and the demo on ARM64 Linux, macOS and Windows.
name: check
on:
  pull_request:
  # Pull requests can use the cache of `main`, but not that of each other.
  push:
    branches: [main]
permissions:
  contents: read
jobs:
  linux:
    strategy:
      fail-fast: false
      matrix:
        half: [tests, checks]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      # The runner's rustup installs the pinned toolchain without these components.
      - run: rustup toolchain install --no-self-update && rustup component add clippy rustfmt
      # Keeps the compiled crates of other projects until `Cargo.lock` or the toolchain changes.
      - uses: Swatinem/rust-cache@6323deb102c322ba6fcbdcafc7e3dddab59af2b6 # v2.9.2
        with:
          key: ${{ matrix.half }}
      # Some tests need root.
      - run: sudo --preserve-env=PATH,HOME,CARGO_HOME,RUSTUP_HOME env "PATH=$PATH" .ci/run ${{ matrix.half }}
      # The cache is saved without root.
      - run: sudo chown --recursive "$USER" target "${CARGO_HOME:-$HOME/.cargo}"
  other-systems:
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu-24.04-arm, macos-15, windows-2025]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: rustup toolchain install --no-self-update && rustup component add clippy rustfmt
      - uses: Swatinem/rust-cache@6323deb102c322ba6fcbdcafc7e3dddab59af2b6 # v2.9.2
      - run: cargo test --locked --workspace --no-fail-fast
      # Its output is not a terminal here, so it ends by itself.
      - run: cargo xtask demo
      # A server with all crates that the manual tells vendors to embed.
      - run: cargo test --manifest-path examples/server/Cargo.toml
