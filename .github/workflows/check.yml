# Runs for each change: the linters, `cargo test`, and every other suite. The packages, the
# ignored tests and the comparisons with other programs are left to the workflow `nightly`.
name: check
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - uses: Swatinem/rust-cache@v2
      # As an ordinary user, with only Rust and a C compiler.
      - run: cargo test --locked --no-fail-fast
  check:
    strategy:
      fail-fast: false
      matrix:
        shard:
          - lint
          - suites rules scenarios slow_simulations simulation decoders xtask
          - suites clusters earlier_releases interfaces
          - suites lab rollouts
          - suites manifests
          - suites clients deploys
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ matrix.shard }}
      # Some tests create user namespaces as an ordinary user, which Ubuntu forbids by default.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: sudo env "PATH=$PATH" "HOME=$HOME" .ci/run ${{ matrix.shard }}
      # The cache is saved as the ordinary user.
      - if: always()
        run: sudo chown -R "$USER" target ~/.cargo
  macos:
    uses: ./.github/workflows/macos.yml
