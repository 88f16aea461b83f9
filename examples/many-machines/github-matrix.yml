# Runs a thousand random scenarios on twenty GitHub Actions runners and merges the reports. Copy it to .github/workflows.
# Replace OWNER with the owner of the repository that has the release.
name: chaos
on:
  schedule:
    - cron: "0 3 * * *"
permissions:
  contents: read
jobs:
  run:
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20]
    runs-on: ubuntu-24.04
    steps:
      - uses: OWNER/squall@v0.1.0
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
      - uses: OWNER/squall@v0.1.0
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      - run: squall chaos merge *.json --report report.html --junit report.xml
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: report
          path: report.*
