# Installs Squall in a GitHub Actions workflow, and tests what a pull request changes. See docs/guides/ci.md.
#   permissions: {contents: read}
#   steps:
#   - uses: actions/checkout@v7
#   - uses: OWNER/squall@v0.1.0
#     with: {test: true}
name: Squall
description: Installs Squall, tests the upgrade to the manifests of a pull request or sweeps its deploy, and optionally starts a cluster
inputs:
  version:
    description: The release to install; defaults to the version of the action
    default: ""
  cluster:
    description: Flags for "squall cluster up", or "none" to start no cluster. Later steps find the cluster through KUBECONFIG
    default: none
  namespaces:
    description: Whether to load an AppArmor profile with sudo, if the runner needs one to run container images
    default: "true"
  test:
    description: >-
      Whether to run "squall test": true, false or auto. "auto" tests if "base", "paths" or "args" is set
    default: auto
  base:
    description: The branch, tag or full commit ID to compare with, or "none"; defaults to the base of the pull request or merge group
    default: ""
  paths:
    description: The manifests to test, one path per line; defaults to the targets in squall.yaml, or else the whole directory
    default: ""
  args:
    description: More flags for "squall test", with quotes around values that contain spaces
    default: ""
  sweep:
    description: >-
      The arguments for "squall chaos sweep", with quotes around values that contain spaces. The sweep replaces the test
    default: ""
  offline:
    description: >-
      Whether to pass "--offline": true, false or auto. "auto" passes it for a pull request from a fork
    default: auto
  comment:
    description: >-
      Whether to keep the summary in a comment on the pull request: true or false. Needs "pull-requests: write"
    default: "false"
  comment-key:
    description: What identifies the comment among those of Squall; defaults to the workflow, job, matrix values and step
    default: ""
  working-directory:
    description: The directory in which to run the test or the sweep
    default: .
outputs:
  exit-code:
    description: The exit code of the test or the sweep
    value: ${{ steps.test.outputs.exit-code }}
  markdown:
    description: The path of the Markdown summary
    value: ${{ steps.test.outputs.markdown }}
  report:
    description: The path of the HTML report
    value: ${{ steps.test.outputs.report }}
  sarif:
    description: The path of the SARIF file
    value: ${{ steps.test.outputs.sarif }}
runs:
  using: composite
  steps:
    - name: Install Squall
      shell: bash
      env:
        GH_TOKEN: ${{ github.token }}
        REPOSITORY: ${{ github.action_repository || github.repository }}
        ACTION_REF: ${{ github.action_ref }}
        VERSION: ${{ inputs.version }}
      run: '"$GITHUB_ACTION_PATH/packaging/action/install"'
    - name: Allow user namespaces
      if: inputs.namespaces == 'true'
      shell: bash
      run: '"$GITHUB_ACTION_PATH/packaging/action/namespaces"'
    - name: Start a cluster
      if: inputs.cluster != 'none'
      shell: bash
      env:
        FLAGS: ${{ inputs.cluster }}
        CLUSTER_DIR: ${{ runner.temp }}/squall-cluster
      run: |
        # FLAGS is unquoted so that it is split into arguments.
        # shellcheck disable=SC2086
        "$RUNNER_TEMP/squall-program/squall" cluster up --detach --dir "$CLUSTER_DIR" $FLAGS
        echo "KUBECONFIG=$CLUSTER_DIR/kubeconfig" >>"$GITHUB_ENV"
    - name: Test the manifests, or sweep the deploy
      id: test
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        GH_TOKEN: ${{ github.token }}
        MODE: ${{ inputs.test }}
        STATED_BASE: ${{ inputs.base }}
        # For pull_request_target, the default checkout is the base itself, so a comparison would pass without a test.
        BASE: ${{ inputs.base || (github.event_name == 'pull_request' && github.base_ref) || github.event.merge_group.base_sha }}
        MANIFESTS: ${{ inputs.paths }}
        ARGS: ${{ inputs.args }}
        SWEEP: ${{ inputs.sweep }}
        OFFLINE: ${{ inputs.offline }}
        PULL_REQUEST: ${{ github.event.pull_request.number }}
        HEAD_REPOSITORY: ${{ github.event.pull_request.head.repo.full_name }}
      run: '"$GITHUB_ACTION_PATH/packaging/action/test"'
    - name: Comment on the pull request
      if: ${{ !cancelled() && inputs.comment != 'false' }}
      shell: bash
      env:
        GH_TOKEN: ${{ github.token }}
        COMMENT: ${{ inputs.comment }}
        COMMENT_KEY: ${{ inputs.comment-key }}
        MATRIX: ${{ toJSON(matrix) }}
        OUTCOME: ${{ steps.test.outcome }}
        SUMMARY: ${{ steps.test.outputs.markdown }}
        PULL_REQUEST: ${{ github.event.pull_request.number }}
        HEAD_REPOSITORY: ${{ github.event.pull_request.head.repo.full_name }}
      run: '"$GITHUB_ACTION_PATH/packaging/action/comment"'
