# Builds Squall on macOS, and runs the rule cases there. The workflows `check` and `release` call it.
name: macos
on: workflow_call
permissions:
  contents: read
jobs:
  cases:
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-15, macos-15-intel]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - uses: Swatinem/rust-cache@v2
      - uses: azure/setup-helm@v5
        with: {version: v3.17.3}
      - run: ./check cluster
      # These crates call the system directly.
      - run: cargo test --locked -p squall-entropy -p squall-fork
      - run: ./check suites rules
      - run: packaging/try-portable target/ci/squall
