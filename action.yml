# Installs Squall in a GitHub Actions workflow, and optionally starts a cluster:
#   - uses: OWNER/squall@v0.1.0
#     with: {cluster: --nodes 5}
#   - run: kubectl apply -f deployment.yaml && squall chaos run my-scenario.yaml
name: Squall
description: Installs Squall, a crash lab for rollouts, and optionally starts a cluster
inputs:
  version:
    description: The release to install; defaults to the version of the action
    default: ""
  cluster:
    description: Flags for "squall cluster up", or "none" to start no cluster. Later steps find the cluster through KUBECONFIG
    default: none
runs:
  using: composite
  steps:
    - name: Install Squall
      shell: bash
      env:
        GH_TOKEN: ${{ github.token }}
        REPOSITORY: ${{ github.action_repository }}
        VERSION: ${{ inputs.version || github.action_ref }}
      run: |
        case "$(uname -s)-$(uname -m)" in
        Linux-x86_64) target=x86_64-unknown-linux-musl ;;
        Linux-aarch64) target=aarch64-unknown-linux-musl ;;
        *) echo "there is no release for $(uname -sm)" >&2; exit 1 ;;
        esac
        cd "$RUNNER_TEMP"
        gh release download "$VERSION" --clobber --repo "$REPOSITORY" --pattern "squall-*-$target.tar.gz*"
        sha256sum --check squall-*-"$target".tar.gz.sha256
        mkdir -p squall-program
        tar -xzf squall-*-"$target".tar.gz -C squall-program --strip-components 1
        echo "$PWD/squall-program" >>"$GITHUB_PATH"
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
