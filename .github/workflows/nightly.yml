# Runs every night: `./check full`, and simulated chaos runs under seeds that no earlier night has used.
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
      - uses: actions/checkout@v7
      # Some tests create user namespaces as an ordinary user, which Ubuntu forbids by default.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: sudo env "PATH=$PATH" "HOME=$HOME" .ci/run full
  # A seed repeats only with the same binary, so all shards share one, and it is kept as an artifact.
  build:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - run: cargo build --locked --release --bin squall
      - uses: actions/upload-artifact@v7
        with:
          name: squall
          path: target/release/squall
          if-no-files-found: error
  seeds:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    env:
      SHARD: ${{ matrix.shard }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: squall
      # The report job decides whether the workflow fails.
      - run: |
          chmod +x squall
          mkdir failed
          export TMPDIR=$PWD/failed
          first=$((GITHUB_RUN_NUMBER * 2000))
          flags=(--backend simulation --shard "$SHARD/4")
          ./squall chaos random --seed "$first" --runs 2000 "${flags[@]}" --results "random-$SHARD.json" || true
          ./squall chaos run --all --seeds "$first..$((first + 19))" "${flags[@]}" --results "built-in-$SHARD.json" || true
          tar --create --gzip --file failed.tar.gz failed
      - uses: actions/upload-artifact@v7
        with:
          name: results-${{ matrix.shard }}
          path: "*.json"
          if-no-files-found: error
      # The logs, journals and shrunk scenarios of the failed runs.
      - uses: actions/upload-artifact@v7
        with:
          name: failed-${{ matrix.shard }}
          path: failed.tar.gz
  report:
    needs: seeds
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/download-artifact@v8
        with:
          pattern: "{squall,results-*}"
          merge-multiple: true
      # Naming each file makes a missing one an error. Exit code 3 means that requests failed, as random faults may cause.
      - run: |
          chmod +x squall
          ./squall chaos merge {random,built-in}-{1..4}.json --junit report.xml || [ $? = 3 ]
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: report
          path: report.xml
