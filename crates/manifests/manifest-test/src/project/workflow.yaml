on:
  pull_request:
  push: {branches: [main, master]}   # caches the build for all pull requests
permissions: {contents: read}
jobs:
  squall:
    runs-on: ubuntu-24.04
    steps:
    - uses: actions/checkout@v7
      with: {fetch-depth: 0, persist-credentials: false}
    - uses: actions/cache@v5
      id: cache
      with: {path: ~/.cargo/bin/squall, key: squall-1}   # change the key to update Squall
    - if: steps.cache.outputs.cache-hit != 'true'
      run: |
        git clone --depth 1 SQUALL_URL "$RUNNER_TEMP/squall"
        rustup run --install 1.95.0 cargo install --locked --path "$RUNNER_TEMP/squall/squall"
    - if: github.event_name == 'pull_request'
      run: |
        squall test . --base "origin/$GITHUB_BASE_REF" --fetch --fail-on never
        squall test . --base "origin/$GITHUB_BASE_REF" --process-images off --offline \
          --allow-existing-gaps --markdown "$RUNNER_TEMP/squall.md"
    - if: ${{ !cancelled() && github.event_name == 'pull_request' }}
      run: cat "$RUNNER_TEMP/squall.md" >>"$GITHUB_STEP_SUMMARY"
