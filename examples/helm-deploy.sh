#!/bin/sh
# Runs "helm upgrade --install" so that the next run repairs an interrupted one, and two runs never mix.
#
#     helm-deploy.sh RELEASE CHART [FLAGS OF helm upgrade...]
#
# Needs: Helm 3.15 or later with its default storage, kubectl, awk, base64, gzip, and a kubeconfig that may write
# Leases. Every deploy of the release must use this script.
#
# Limits:
# - A run that is frozen for longer than the Lease can still write for a few seconds after it wakes up.
# - If several runs are waiting, they go in any order.
# - An interrupted hook is not stopped, and must have the policy before-hook-creation, which is Helm's default.
# - Hooks, the CRDs in crds/, and objects with helm.sh/resource-policy are never removed.
# - To remove fields, an object is applied once more, which reverts what a post-upgrade hook has changed in its manifest.
# - The recovery of a first install ignores --atomic and --rollback-on-failure, which would uninstall it.
set -eu
release=${1:?usage: helm-deploy.sh RELEASE CHART [FLAGS...]}
shift
lease=helm-deploy-$release duration=15
me=$(uname -n)-$(od -An -N8 -tx8 /dev/urandom | tr -d ' ')
helm='' renewer='' is_adopting=''

fail() {
    echo "helm-deploy.sh: $*" >&2
    exit 1
}

# Gives Helm and kubectl the same cluster and namespace.
select_cluster() {
    case ${HELM_KUBEAPISERVER-}/${HELM_DRIVER-} in / | /secret*) ;; *) fail "unset HELM_KUBEAPISERVER and HELM_DRIVER" ;; esac
    namespace=${HELM_NAMESPACE-} previous=''
    for argument; do
        case $previous in -n | --namespace) namespace=$argument ;; esac
        case $argument in
        --namespace=* | -n=*) namespace=${argument#*=} ;;
        -n?*) namespace=${argument#-n} ;;
        --kube* | --dry-run*) fail "${argument%%=*} is not supported; KUBECONFIG and HELM_KUBECONTEXT select the cluster" ;;
        esac
        previous=$argument
    done
    kubectl config view --minify --flatten --context "${HELM_KUBECONTEXT-}" >"$tmp/kubeconfig"
    export KUBECONFIG="$tmp/kubeconfig"
    [ -n "$namespace" ] || return 0
    kubectl config set-context --current --namespace "$namespace" >/dev/null
    case " $* " in
    *' --create-namespace '*) kubectl create namespace "$namespace" 2>/dev/null || kubectl get namespace "$namespace" ;;
    esac
}

on_lease() { kubectl --request-timeout=3s "$@"; }
spec() { echo "{\"holderIdentity\": \"$1\", \"leaseDurationSeconds\": $duration, \"renewTime\": \"$(date -u +%FT%T.000000Z)\"}"; }

# Gives the Lease to the holder $3, if its field $1 still has the value $2.
set_holder() {
    on_lease patch lease "$lease" --type=json --patch "[{\"op\": \"test\", \"path\": \"$1\", \"value\": \"$2\"},
        {\"op\": \"add\", \"path\": \"/spec\", \"value\": $(spec "$3")}]" >/dev/null
}

# Waits until the Lease is free, or has not changed for its duration. The clocks of two runs need not agree.
take_lease() {
    seen=none tried=none
    while :; do
        state=$(on_lease get lease "$lease" --ignore-not-found \
            -o jsonpath='{.metadata.resourceVersion}/{..good-revision}/{..leaseDurationSeconds}/{..holderIdentity}')
        IFS=/ read -r version good seconds holder <<END
$state
END
        now=$(date +%s)
        [ "$holder" != "$me" ] || return 0
        [ "$version" != "$tried" ] || fail "cannot take lease/$lease"
        [ "$version" = "$seen" ] || seen=$version seen_at=$now
        if [ -n "$holder" ] && [ $((now - seen_at)) -le "${seconds:-$duration}" ]; then
            [ "$holder" = "${awaited-}" ] || echo "Waiting for lease/$lease of ${awaited:=$holder}"
            sleep 4
            continue
        fi
        # A write whose response is lost may have been applied, so only the next read decides.
        tried=$version
        echo "$now" >"$tmp/renewals"
        if [ -n "$version" ]; then set_holder /metadata/resourceVersion "$version" "$me"; else create_lease; fi || true
    done
}

create_lease() {
    echo "{\"apiVersion\": \"coordination.k8s.io/v1\", \"kind\": \"Lease\", \"metadata\": {\"name\": \"$lease\"},
        \"spec\": $(spec "$me")}" | on_lease create --validate=false -f - >/dev/null
}

# Goes on while Helm cleans up after a signal. If renewals fail or this script is killed, it stops Helm before another
# run can take over.
renew_lease() {
    trap '' HUP INT TERM
    while sleep 2 && now=$(date +%s) && kill -0 $$ && [ $((now - $(tail -n 1 "$tmp/renewals"))) -lt $((duration - 3)) ]; do
        set_holder /spec/holderIdentity "$me" "$me" && echo "$now" >>"$tmp/renewals" &
    done
    kill -USR1 $$ || true
    kill -KILL "$(cat "$tmp/helm")"
}

finish() {
    if [ -n "$renewer" ]; then
        kill -KILL "$renewer" 2>/dev/null || true
        set_holder /spec/holderIdentity "$me" '' || echo "lease/$lease is not released, and expires in $duration s" >&2
    fi
    rm -rf "$tmp"
}

# Lists the number and the state of each revision, oldest first.
read_history() {
    kubectl get secrets --selector "owner=helm,name=$release" >"$tmp/history" \
        -o jsonpath='{range .items[*]}{.metadata.labels.version} {.metadata.labels.status}{"\n"}{end}'
    sort -n -o "$tmp/history" "$tmp/history"
}

# Changes only the state in Helm's record of the revision $1.
set_state() {
    record=sh.helm.release.v1.$release.v$1
    kubectl get secret "$record" -o jsonpath='{.data.release}' | base64 -d | base64 -d | gzip -d >"$tmp/record"
    data=$(sed "s/\"status\":\"[a-z-]*\"/\"status\":\"$2\"/" "$tmp/record" | gzip | base64 | tr -d '\n' | base64 | tr -d '\n')
    echo "{\"metadata\": {\"labels\": {\"status\": \"$2\"}}, \"data\": {\"release\": \"$data\"}}" >"$tmp/patch"
    kubectl patch secret "$record" --type=merge --patch-file "$tmp/patch"
}

# Ends an unfinished revision. The Lease keeps the last good one, $good, until the leftovers of the later ones are removed.
recover() {
    read_history
    newest=$(tail -n 1 "$tmp/history")
    case ${newest#* } in uninstalled) is_adopting=$good ;; esac
    case ${newest#* } in '' | deployed | uninstalled) return 0 ;; esac
    live=$(awk '$2 == "deployed" {new = $1} $2 == "superseded" {old = $1} END {print new ? new : old + 0}' "$tmp/history")
    good=${good:-$live}
    on_lease annotate --overwrite lease "$lease" "good-revision=$good" >/dev/null
    # A rollback that fails marks the bad revision as superseded, and the next one would go back to that.
    bad=$(awk -v live="$live" '$1 > live && $2 == "superseded" {print $1}' "$tmp/history")
    for revision in $bad; do set_state "$revision" failed; done
    state=failed
    # Helm runs the hooks of a first install only for a release that it takes to be absent. It adopts the objects.
    [ "$good" != 0 ] || grep -q deployed "$tmp/history" || state=uninstalled is_adopting=yes
    set_state "${newest% *}" "$state"
}

# Removes the objects and the fields that only the revision $1 has. Helm compares only with the last good revision.
remove_leftovers() {
    helm get manifest "$release" >"$tmp/new"
    helm get manifest "$release" --revision "$1" >"$tmp/old"
    rm -f "$tmp"/only-*
    # Each document that only one of the manifests has gets a file.
    (cd "$tmp" && awk '/^---/ {n++} /^[^#]*kind/ {side[n] = FILENAME} {text[n] = text[n] $0 "\n"} END {
        for (i in side) has[side[i], text[i]] = 1
        for (i in side) if (!has["old", text[i]] || !has["new", text[i]]) {
            file = "only-" side[i] "-" i; printf "%s", text[i] >file; close(file) } }' old new)
    wanted='' reapplied=''
    for object in "$tmp"/only-old-*; do
        describe "$object"
        [ -n "$uid" ] || continue
        wanted=${wanted:-$(kubectl get -f "$tmp/new" --ignore-not-found -o custom-columns=UID:.metadata.uid)}
        if ! echo "$wanted" | grep -q "$uid"; then
            [ "$owner" != "$release/$(helm env HELM_NAMESPACE)/" ] || kubectl delete -f "$object" --ignore-not-found --wait=false
        elif [ "$(wc -c <"$object")" -gt 100000 ]; then
            echo "An object is too large to remove the fields of the revision $1 from it: $uid" >&2
        else
            kubectl apply set-last-applied --create-annotation -f "$object"
            reapplied="$reapplied $uid"
        fi
    done
    for object in "$tmp"/only-new-*; do
        [ -n "$reapplied" ] || break
        describe "$object"
        echo "$reapplied" | grep -q "${uid:-none}" || continue
        kubectl apply -f "$object"
        kubectl annotate -f "$object" kubectl.kubernetes.io/last-applied-configuration- >/dev/null
    done
}

# Sets $uid and $owner for the object in the file $1. Both are empty if the object or its kind does not exist.
describe() {
    uid='' owner=''
    [ -e "$1" ] || return 0
    helm_key='.metadata.annotations.meta\.helm\.sh/release'
    found=$(kubectl get -f "$1" --ignore-not-found 2>"$tmp/error" -o jsonpath="{.metadata.uid} \
{$helm_key-name}/{$helm_key-namespace}/{.metadata.annotations.helm\\.sh/resource-policy}") ||
        grep -q 'no matches for kind' "$tmp/error" || fail "$(cat "$tmp/error")"
    uid=${found%% *} owner=${found#* }
}

tmp=$(mktemp -d)
trap finish EXIT
trap '[ -z "$helm" ] || { kill "$helm"; wait "$helm"; }; exit 1' HUP INT TERM
trap '[ -z "$helm" ] || kill -KILL "$helm"; fail "stopped, because lease/$lease could not be renewed"' USR1
select_cluster "$@"
take_lease
renew_lease >/dev/null 2>&1 &
renewer=$!
recover
for argument; do
    case $argument in --atomic* | --rollback-on-failure*) [ -z "$is_adopting" ] || argument=--wait ;; esac
    shift
    set -- "$@" "$argument"
done
# A shell runs its traps during "wait", but not during a command. A background command needs its input stated.
{ helm upgrade --install "$release" "$@" <&3 & } 3<&0
helm=$!
echo "$helm" >"$tmp/helm"
wait "$helm"
helm=''
rm "$tmp/helm"
[ -n "$good" ] || exit 0
read_history
earlier=$(sed '$d; s/ .*//' "$tmp/history")
for revision in $earlier; do
    [ "$revision" -le "$good" ] || remove_leftovers "$revision"
done
on_lease annotate lease "$lease" good-revision- >/dev/null
