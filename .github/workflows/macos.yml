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
      - uses: azure/setup-helm@v5
        with: {version: v3.17.3}
      - run: ./check cluster
      - run: echo "RUSTC_WORKSPACE_WRAPPER=$PWD/tests/compile" >>"$GITHUB_ENV"
      # These crates call the system directly.
      - run: cargo test --locked -p squall-entropy -p squall-fork
      - run: cargo test --locked --test rules
      - run: packaging/try-portable target/debug/squall
