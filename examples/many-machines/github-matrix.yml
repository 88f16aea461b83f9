# Runs a thousand random scenarios on twenty GitHub Actions runners and merges the reports. Copy it to .github/workflows.
# Replace SQUALL_URL with the URL of Squall's repository, and COMMIT with the full hash of one of its commits.
name: chaos
on:
  schedule:
    - cron: "0 3 * * *"
permissions:
  contents: read
jobs:
  build:
    runs-on: ubuntu-24.04
    steps:
      - run: |
          git clone --filter=blob:none SQUALL_URL source
          git -C source checkout --detach COMMIT
          rustup run --install 1.95.0 cargo install --locked --path source/squall --root .
      - uses: actions/upload-artifact@v7
        with:
          name: squall
          path: bin/squall
  run:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20]
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: squall
      - run: sudo install squall /usr/local/bin
      # The merge job below decides whether the workflow fails.
      - run: squall chaos random --seed 1 --runs 1000 --shard ${{ matrix.shard }}/20 --results ${{ matrix.shard }}.json || true
      - uses: actions/upload-artifact@v7
        with:
          name: results-${{ matrix.shard }}
          path: ${{ matrix.shard }}.json
          if-no-files-found: error
  report:
    needs: run
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: squall
      - run: sudo install squall /usr/local/bin
      - uses: actions/download-artifact@v8
        with:
          pattern: results-*
          merge-multiple: true
      - run: squall chaos merge *.json --report report.html --junit report.xml
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: report
          path: report.*
