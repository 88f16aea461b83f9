#!/bin/sh
# Does what "helm upgrade --install" does, except that runs take turns, and a dead run's pending revision is marked as failed.
#
#     helm-deploy.sh RELEASE CHART [FLAGS OF helm upgrade...]
#
# Needs: Helm 3 or 4, kubectl, base64, gzip, and the permissions to get, create and patch Leases. Every deploy of the
# release must use this script. A waiting run fails as superseded when a newer one reaches the cluster.
#
# Limits:
# - As after any failed upgrade, the objects that only a dead run's revision had stay, and so may its fields.
# - After a dead first install, the next run is an upgrade, so the install hooks that have not run never do.
# - A dead run's hook is not stopped, and may be in the way unless it has the default policy before-hook-creation.
# - After a rollback that fails, Helm takes the bad revision for a good one, and the next rollback may return to it.
# - If the whole job is frozen for longer than the Lease, Helm may send a request at the moment when it wakes up.
# - --create-namespace takes effect before Helm starts, so a chart that contains that namespace needs --take-ownership.
# - A pending revision is found only in Helm's default storage, which is Secrets.
set -efu
duration=${HELM_DEPLOY_LEASE_SECONDS:-30}     # How long the next run waits for a dead one. Raise it if a request takes over 10 s.
max_outage=${HELM_DEPLOY_OUTAGE_SECONDS:-600} # How long a run waits for the API before it gives up.

say() { echo "helm-deploy.sh: $*" >&2; }
fail() { say "$@"; exit 1; }
since() { echo $(($(date +%s) - $1)); }

# Has Helm resolve the flags and the variables that select the cluster, and sets $env_HELM_NAMESPACE and the like.
read_settings() {
    flag='' creates_namespace='' is_dry=''
    for word; do
        shift
        case $flag$word in -in*) word=-${word#-i} ;; esac
        word=$flag$word flag=''
        case $word in
        -n?* | --namespace=* | --kube*=* | --kube-insecure*) set -- "$@" "$word" ;;
        -n | --namespace | --kube* | --description | --password | --post-renderer-args) flag=$word= ;;
        --create-namespace=[fF0]* | --dry-run=[fF0n]*) ;;
        --create-namespace*) creates_namespace=yes ;;
        --dry-run* | --help | -h) is_dry=yes ;;
        esac
    done
    settings=$(helm env "$@")
    eval "$(printf '%s\n' "$settings" | sed 's/^/env_/; s/[$`\\]/\\&/g')"
}

# Runs kubectl with those settings. With --request-timeout, it would ignore the service account of a pod.
# shellcheck disable=SC2154
kube() (
    export KUBERC=off
    IFS=,
    for group in $env_HELM_KUBEASGROUPS; do set -- "$@" --as-group="$group"; done
    set -- "$@" -n "$env_HELM_NAMESPACE" --context="$env_HELM_KUBECONTEXT" --server="$env_HELM_KUBEAPISERVER" \
        --as="$env_HELM_KUBEASUSER" --certificate-authority="$env_HELM_KUBECAFILE" \
        --tls-server-name="$env_HELM_KUBETLS_SERVER_NAME" --insecure-skip-tls-verify="$env_HELM_KUBEINSECURE_SKIP_TLS_VERIFY"
    [ -n "$env_HELM_KUBETOKEN" ] || exec kubectl "$@" --kubeconfig="${env_KUBECONFIG-}"
    # Other users could read a token on the command line, so kubectl gets it from a login plugin.
    api=client.authentication.k8s.io/v1beta1
    export LOGIN="{\"apiVersion\": \"$api\", \"kind\": \"ExecCredential\", \"status\": {\"token\": \"$env_HELM_KUBETOKEN\"}}"
    KUBECONFIG=/dev/fd/3:${env_KUBECONFIG:-${KUBECONFIG:-${HOME-}/.kube/config}} exec kubectl "$@" --user=helm-deploy 3<<END
users: [{name: helm-deploy, user: {exec: {apiVersion: $api, command: printenv, args: [LOGIN]}}}]
END
)

# Runs a command of kubectl on the Lease, and sets $version, $newest, $seconds and $holder to what it returns.
on_lease() {
    state=$(kube "$@" -o jsonpath='{..resourceVersion}/{..newest-run}/{..leaseDurationSeconds}/{..holderIdentity}') || return
    IFS=/ read -r version newest seconds holder <<END
$state
END
}

# Gives the Lease to the holder $3, if its field $1 still has the value $2.
set_holder() {
    spec="{\"holderIdentity\": \"$3\", \"leaseDurationSeconds\": $duration, \"renewTime\": \"$(date -u +%FT%T.000000Z)\"}"
    on_lease patch lease "$lease" --type=json --patch \
        "[{\"op\": \"test\", \"path\": \"$1\", \"value\": \"$2\"}, {\"op\": \"add\", \"path\": \"/spec\", \"value\": $spec}]"
}

# Takes or renews the Lease. Another holder loses it after a whole duration of reads without a change. Clocks therefore need
# not agree, and an outage, during which the holder cannot renew, does not count.
take_lease() {
    unchanged=0 changed_at=$(date +%s)
    while [ "$holder" = "$me" ] || [ "$newest" = "$me" ] || fail "superseded by the newer run $newest"; do
        seen=$version renewed=$(date +%s)
        if [ "${holder:-$me}" = "$me" ] || [ "$unchanged" -ge "${seconds:-$duration}" ]; then
            trap 'set_holder /spec/holderIdentity "$me" "" 2>/dev/null || say "lease/$lease is lost, or expires by itself"' EXIT
            set_holder /metadata/resourceVersion "$version" "$me" && [ "$(since "$renewed")" -lt "$safe" ] && return
        elif [ "$holder" != "${awaited-}" ]; then
            awaited=$holder && say "waiting for $holder, which holds lease/$lease"
        fi
        sleep "$interval"
        if on_lease get lease "$lease"; then unchanged=$((unchanged + interval)); fi
        [ "$version" = "$seen" ] || [ "${holder:-$me}" = "$me" ] || unchanged=0 changed_at=$(date +%s)
        [ "$(since "$changed_at")" -lt $((max_outage + ${seconds:-0})) ] || fail "cannot take lease/$lease in time"
    done
}

# Marks the newest revision as failed if it is pending, as Helm does when it is interrupted.
fail_pending_revision() {
    case ${HELM_DRIVER:-secret} in secret*) ;; *) return ;; esac
    revisions=$(kube get secrets -l "owner=helm,name=$release" -o jsonpath='{range .items[*]}{..labels.version} {..labels.status}{"\n"}{end}')
    last=$(echo "$revisions" | sort -n | tail -n 1)
    case $last in *' pending-'*) ;; *) return 0 ;; esac
    secret=$(kube get secret "sh.helm.release.v1.$release.v${last% *}" -o yaml)
    record=$(printf '%s\n' "$secret" | sed -n 's/^  release: //p' | base64 -d | base64 -d | gzip -d)
    record=$(printf %s "$record" | LC_ALL=C sed 's/"status":"pending-[a-z]*"/"status":"failed"/' | gzip | base64 | tr -d '\n')
    # If this run still has the Lease, the record that it has read is not that of a live run.
    take_lease
    say "marking revision ${last% *} as failed, because a dead run has left it ${last#* }"
    printf '%s\n' "stringData: {release: $record}" "$secret" | sed '/^data:$/d; /^  release: /d; s/^    status: .*/    status: failed/' |
        kube replace --validate=false -f - >/dev/null
}

# Prints a line each second, and the result of each renewal. It goes on while Helm cleans up after a signal.
renew_lease() {
    trap '' HUP INT TERM
    while sleep 1 && echo; do :; done &
    while sleep "$interval" && echo && started=$(date +%s); do
        set_holder /spec/holderIdentity "$me" "$me" && echo "$started" && continue
        on_lease get lease "$lease" --ignore-not-found && [ "$holder" != "$me" ] && echo lost
    done
}

# Reads those lines. It suspends Helm while the Lease may expire, and kills Helm if the Lease or this script is gone.
supervise() {
    trap '' HUP INT TERM
    trap 'kill -KILL "$helm"' EXIT
    while read -r line && kill -0 $$; do
        case $line in lost) fail "killing Helm, because lease/$lease is lost" ;; [0-9]*) renewed=$line ;; ?*) say "$line" ;; esac
        if [ "$(since "$renewed")" -ge "$safe" ]; then
            kill -STOP "$helm"
            [ "$(since "$renewed")" -lt $((safe + max_outage)) ] || fail "killing Helm, because lease/$lease cannot be renewed"
            [ -n "${is_suspended-}" ] || { is_suspended=yes && say "Helm is suspended until lease/$lease can be renewed"; }
        elif [ -n "${is_suspended-}" ]; then
            is_suspended='' && kill -CONT "$helm"
        fi
    done
}

case ${1:--} in -*) fail "usage: helm-deploy.sh RELEASE CHART [FLAGS OF helm upgrade...]" ;; esac
[ "$duration" -ge 6 ] && [ "$max_outage" -ge 0 ] || fail "the timings must be whole seconds, and the Lease must last 6 or more"
release=$1 lease=helm-deploy-$1 me=$(uname -n)-$(od -An -N8 -tx1 /dev/urandom | tr -d ' ')
interval=$(((duration + 9) / 10))
safe=$((duration - interval - 2)) # Helm may run this long after a renewal has started.
read_settings "$@"
[ -z "$is_dry" ] || exec helm upgrade --install "$@"
trap 'exit 1' HUP INT TERM
# The namespace may exist, and Helm then needs no permission to create it. An error counts only if the next write fails.
[ -z "$creates_namespace" ] || refusal=$(printf 'apiVersion: v1\nkind: Namespace\nmetadata: {name: "%s", labels: {name: "%s"}}' \
    "$env_HELM_NAMESPACE" "$env_HELM_NAMESPACE" | kube create --validate=false -f - 2>&1 >/dev/null) || true
# This write makes every older run that still waits fail. It is never repeated, because a newer run may have arrived since.
on_lease apply --server-side --field-manager=helm-deploy --validate=false -f - <<END || fail "cannot write lease/$lease${refusal:+; $refusal}"
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: "$lease", annotations: {newest-run: "$me"}}
END
take_lease
fail_pending_revision
[ "$(since "$renewed")" -lt $((safe / 2)) ] || take_lease
# A shell runs its traps during "wait", but not during a command. A background command needs its input stated.
{ helm upgrade --install "$@" <&9 & } 9<&0
helm=$!
renew_lease 2>&1 | supervise &
supervisor=$!
trap 'is_signalled=yes; kill "$helm" || true' HUP INT TERM
while is_signalled='' code=0; wait "$helm" || code=$?; [ -n "$is_signalled" ]; do :; done
kill -KILL "$supervisor" 2>/dev/null || true
exit "$code"
