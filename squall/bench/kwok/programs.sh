#!/usr/bin/env bash
# Builds the programs that compare-kwok runs, from their Go modules: programs.sh DIR
# It needs Go, 6 GiB of disk and twenty minutes.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/../../../tests/upstream/control-plane/programs.sh"
mkdir -p "${1:?usage: programs.sh DIR}"
dir=$(cd "$1" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export CGO_ENABLED=0 GOFLAGS=-mod=mod

# Builds the program of a package in a module of its own.
build() { # name module version package
    mkdir "$work/$1"
    (
        cd "$work/$1"
        printf 'module %s\n\ngo 1.26.0\n' "$1" >go.mod
        go get "$2@$3"
        go build -o "$dir/$1" "$4"
    )
}

mkdir "$work/kubernetes"
(
    cd "$work/kubernetes"
    kubernetes_module programs
    go build -o "$dir/" -ldflags "-s -w -X k8s.io/component-base/version.gitVersion=v$version" \
        k8s.io/kubernetes/cmd/kube-apiserver k8s.io/kubernetes/cmd/kube-controller-manager \
        k8s.io/kubernetes/cmd/kube-scheduler
)
build etcd go.etcd.io/etcd/server/v3 v3.7.3 go.etcd.io/etcd/server/v3
build kwok sigs.k8s.io/kwok v0.8.0 sigs.k8s.io/kwok/cmd/kwok

# How KWOK's nodes and pods behave: at once, as its own documentation starts it.
stages=$(cd "$work/kwok" && go list -m -f '{{.Dir}}' sigs.k8s.io/kwok)/kustomize/stage
for stage in "$stages"/node/fast/node-initialize.yaml "$stages"/node/heartbeat-with-lease/node-heartbeat-with-lease.yaml \
    "$stages"/pod/fast/pod-*.yaml; do
    echo ---
    cat "$stage"
done >"$dir/kwok-stages.yaml"
