# Runs every lint and test for each change.
name: check
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - run: sudo env "PATH=$PATH" "HOME=$HOME" .ci/run
  macos:
    uses: ./.github/workflows/macos.yml
