# Each case runs a real server on loopback, with two versions of a Job. Their upgrade fails, which shows that both were read.
served=$(mktemp -d)
export XDG_CACHE_HOME=$served/cache
port=$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
address=127.0.0.1:$port
serve() {
    "$@" >>"$served/log" 2>&1 &
    server=$!
    trap 'kill $server' EXIT
    until (: <"/dev/tcp/127.0.0.1/$port") 2>/dev/null; do kill -0 $server; sleep 0.1; done
}
package() (
    cd "$served"
    for version in 1.0.0 2.0.0; do chart "$(job migrate $version)"; helm package chart --version $version; done
)
install() {
    put sync/a.yaml "$(object argoproj.io/v1alpha1 Application a "source: {repoURL: '$1', chart: chart, targetRevision: 1.0.0}")"
}
fetch() { result=$(squall test . --base HEAD --fetch "$@" 2>&1 && echo 'exit 0' || echo "exit $?"); }
# bump FILE
bump() {
    commit; sed -i 's/1\.0\.0/2.0.0/' "$1"
    change; has 'exit 4' --fetch
    fetch; has 'exit 0' '2 of 2 in the cache'
    : >"$served/log"
    change; has 'exit 1' 'error immutable-field'
    result=$(cat "$served/log"); lacks GET Request
}

## A Helm repository
package; helm repo index "$served"; serve python3 -m http.server -b 127.0.0.1 -d "$served" "$port"
install "http://$address"; bump sync/a.yaml
# A damaged download is named, and is not kept.
helm package "$served/chart" --version 3.0.0 -d "$served"; helm repo index "$served"; sed -i s/2.0.0/3.0.0/ sync/a.yaml
mv "$served/chart-3.0.0.tgz" "$served/whole"; head -c 99 "$served/whole" >"$served/chart-3.0.0.tgz"
fetch; has 'exit 4' 'chart 3.0.0 cannot be downloaded'
mv "$served/whole" "$served/chart-3.0.0.tgz"; fetch; has 'exit 0'

## A change cannot choose a source, or run a command
package; helm repo index "$served"; serve python3 -m http.server -b 127.0.0.1 -d "$served" "$port"
put a/a.yaml "$(claim a)"; commit
install "http://$address"
overlay web "$(claim b)" "bases: ['http://$address/a.yaml', 'http://$address/a/b//c']"
put app/Chart.yaml "{apiVersion: v2, name: app, version: 1.0.0, dependencies: [{name: chart, version: 2.0.0, repository: 'http://$address'}]}"
put squall.yaml "targets: [{path: .}, {path: a, command: touch $served/ran}]"
fetch --allow-commands; has 'exit 4' '0 of 4' --allow-source
result=$(cat "$served/log"); lacks GET; test ! -e "$served/ran"
rm -r web; fetch --allow-source "http://$address"; has 'exit 0' '2 of 2'

## An OCI registry
package
put "$served/registry.yaml" "{version: 0.1, storage: {inmemory: {}}, http: {addr: '$address'}}"
serve docker-registry serve "$served/registry.yaml"
for archive in "$served"/*.tgz; do helm push --plain-http "$archive" "oci://$address/charts"; done
install "$address/charts"; bump sync/a.yaml

## A git server
(
    git init -q "$served/team/jobs"; cd "$served/team/jobs"
    for version in 1.0.0 2.0.0; do overlay base "$(job migrate $version)"; commit; git tag $version; done
)
serve "$(git --exec-path)/git-daemon" --verbose --export-all --listen=127.0.0.1 --port="$port" --base-path="$served"
export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=url.git://$address/.insteadOf GIT_CONFIG_VALUE_0=https://$address/
put web/kustomization.yaml "resources: ['https://$address/team/jobs//base?ref=1.0.0']"; bump web/kustomization.yaml

## A temporary failure is tried again, and is never an existing gap
package; helm repo index "$served"
cat >"$served/server.py" <<'END'
import http.server, os, sys
class Handler(http.server.SimpleHTTPRequestHandler):
    def do_GET(self):
        statuses = open("statuses").read().split()
        open("statuses", "w").write(" ".join(statuses[1:]))
        self.send_error(int(statuses[0])) if statuses else super().do_GET()
os.chdir(sys.argv[1])
http.server.HTTPServer(("127.0.0.1", int(sys.argv[2])), Handler).serve_forever()
END
respond() { rm -rf "$XDG_CACHE_HOME"; yes "$1" | head -n "$2" >"$served/statuses"; }
respond 503 1; serve python3 "$served/server.py" "$served" "$port"
install "http://$address"; commit; sed -i s/1.0.0/2.0.0/ sync/a.yaml
fetch; has 'exit 0'
respond 429 99; fetch; change --allow-existing-gaps; has 'exit 4' 'try again later'
respond 401 99; fetch; change --allow-existing-gaps; has 'exit 0' '401 Unauthorized' '"coverage":"partial"'

## A remote base may have symbolic links
(
    git init -q "$served/team/jobs"; cd "$served/team/jobs"; overlay base ''; ln -sf ../linked/job.yaml base/all.yaml; ln -s real linked
    for version in 1.0.0 2.0.0; do put real/job.yaml "$(job migrate $version)"; commit; git tag $version; done
)
serve "$(git --exec-path)/git-daemon" --verbose --export-all --listen=127.0.0.1 --port="$port" --base-path="$served"
export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=url.git://$address/.insteadOf GIT_CONFIG_VALUE_0=https://$address/
put web/kustomization.yaml "resources: ['https://$address/team/jobs//base?ref=1.0.0']"; bump web/kustomization.yaml

## Git logs in only to the servers that the old version names
cat >"$served/server.py" <<'END'
import http.server, sys
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        print(self.headers["Host"], "login" if self.headers["Authorization"] else "anonymous", flush=True)
        self.send_response(401); self.send_header("WWW-Authenticate", "Basic"); self.end_headers()
http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
END
serve python3 "$served/server.py" "$port"
put "$served/ask" $'#!/bin/sh\necho token'; chmod +x "$served/ask"
put web/kustomization.yaml "resources: ['http://$address/team/jobs//base?ref=1.0.0']"; commit
sed -i s/1.0.0/2.0.0/ web/kustomization.yaml
put new/kustomization.yaml "resources: ['http://localhost:$port/team/jobs//base?ref=1.0.0']"
# log_in KEY VALUE [VARIABLE...]
log_in() {
    : >"$served/log"
    result=$(env GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0="$1" GIT_CONFIG_VALUE_0="$2" "${@:3}" squall test . --base HEAD 2>&1 || cat "$served/log")
    has "$address login" "localhost:$port anonymous" --allow-source; lacks "localhost:$port login"
}
log_in a.b c GIT_ASKPASS="$served/ask"
log_in core.askPass "$served/ask"
log_in credential.helper '!f() { echo username=me; echo password=token; }; f'
log_in http.extraHeader 'Authorization: Bearer token'
