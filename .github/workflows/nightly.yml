# Runs `./check full` every night: the ignored tests, and an hour of simulation.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  full:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v4
      - run: sudo env "PATH=$PATH" "HOME=$HOME" .ci/run full
