on:
  pull_request:
  push: {branches: [main, master]}   # caches the build for all pull requests
permissions: {contents: read}
env:
  SQUALL_COMMIT: COMMIT   # the full hash of a commit of Squall; change it to update Squall
jobs:
  squall:
    runs-on: ubuntu-24.04
    steps:
    - uses: actions/checkout@v7
      with: {fetch-depth: 0, persist-credentials: false}
    - uses: actions/cache@v5
      id: cache
      with: {path: ~/.cargo/bin/squall, key: 'squall-${{ env.SQUALL_COMMIT }}'}
    - if: steps.cache.outputs.cache-hit != 'true'
      run: |
        git clone --filter=blob:none SQUALL_URL "$RUNNER_TEMP/squall"
        git -C "$RUNNER_TEMP/squall" checkout --detach "$SQUALL_COMMIT"
        rustup run --install 1.95.0 cargo install --locked --path "$RUNNER_TEMP/squall/squall"
    - if: github.event_name == 'pull_request'
      run: |
        squall test . --base "origin/$GITHUB_BASE_REF" --fetch --fail-on never
        squall test . --base "origin/$GITHUB_BASE_REF" --process-images off --offline \
          --allow-existing-gaps --markdown "$RUNNER_TEMP/squall.md"
    - if: ${{ !cancelled() && github.event_name == 'pull_request' }}
      run: cat "$RUNNER_TEMP/squall.md" >>"$GITHUB_STEP_SUMMARY"
