"""The kubeconfig forms on which Squall and kubectl must agree."""

import json
import textwrap
from collections.abc import Callable, Iterator

from .apiserver import FAR_FUTURE, HANG_UP, SILENCE, Json, Request, Response, Script, jwt, page, status
from .pki import Pki
from .trial import ERROR, HOME_CONFIG, LISTED, Form

ALICE, BOB = "alice in default", "bob in default"
ADMIN = {"token": "admin-token"}
V1 = "client.authentication.k8s.io/v1"
Files = dict[str, Json | str]
YAML = """\
# Saved by hand.
apiVersion: v1
kind: Config
preferences: {}
current-context: prod
clusters:
- name: prod
  cluster: &cluster
    server: @SERVER@/
    insecure-skip-tls-verify: yes
    extensions: null
- name: copy
  cluster:
    <<: *cluster
contexts:
- name: prod
  context: {cluster: copy, user: me, namespace: "", unknown: 1}
users:
- name: me
  user:
    token: alice-token
    client-key: ""
    as-groups: []
    as-user-extra: {}
"""


def credential(fields: Json, version: str = V1) -> str:
    """Return a shell command that prints an ExecCredential. Variables in it are expanded."""
    text = json.dumps({"apiVersion": version, "kind": "ExecCredential", "status": fields})
    return f"cat <<END\n{text}\nEND\n"


def first(*responses: Response) -> Callable[[], Script]:
    """Answer the first requests for objects with these responses."""

    def script() -> Script:
        remaining = iter(responses)
        return lambda request: next(remaining, None) if "/namespaces/" in request.path else None

    return script


def issuer(request: Request) -> Response | None:
    """Act as an OpenID Connect issuer that expects the client's ID in the form. Its path is its own port."""
    if request.path.endswith("/openid-configuration"):
        return Response(200, {"token_endpoint": f"https://127.0.0.1:{request.path.split('/')[1]}/token"})
    if request.path != "/token":
        return None
    if "refresh_token=first" not in request.body or "client_id=cli" not in request.body:
        return Response(400)
    return Response(200, {"access_token": "unused", "id_token": jwt("bob", FAR_FUTURE), "refresh_token": "second"})


class Forms:
    """Builds the forms."""

    def __init__(self, pki: Pki) -> None:
        """Use these certificates."""
        self.pki = pki

    def all(self) -> list[Form]:
        """Return every form."""
        groups = (self._files, self._flags, self._tls, self._users, self._plugins, self._proxies, self._responses)
        return [form for group in groups for form in group()]

    def config(self, user: Json | None = None, cluster: Json | None = None) -> Json:
        """Return a kubeconfig with the contexts prod, whose default user is alice, and staging, whose user is bob."""
        fields = {"server": "@SERVER@", "certificate-authority-data": self.pki.data("ca.crt"), **(cluster or {})}
        return {
            "current-context": "prod",
            "clusters": [{"name": "prod", "cluster": fields}],
            "users": [
                {"name": "me", "user": user or {"token": "alice-token"}},
                {"name": "bob", "user": {"token": "bob-token"}},
            ],
            "contexts": [
                {"name": "prod", "context": {"cluster": "prod", "user": "me"}},
                {"name": "staging", "context": {"cluster": "prod", "user": "bob", "namespace": "shop"}},
            ],
        }

    def home(self, user: Json | None = None, cluster: Json | None = None) -> Files:
        """Return a home directory with a kubeconfig."""
        return {HOME_CONFIG: self.config(user, cluster)}

    def plugin(self, script: str, user: Json | None = None, **settings: object) -> Files:
        """Return a home directory with a login plugin. In the script, $run counts its runs."""
        login = {"apiVersion": V1, "command": "./login", "interactiveMode": "IfAvailable", **settings}
        extension = {"name": "client.authentication.k8s.io/exec", "extension": {"audience": "prod"}}
        files = self.home({"exec": login, **(user or {})}, {"extensions": [extension]})
        return {**files, ".kube/login": f"#!/bin/sh -e\necho >>~/runs\nrun=$(wc -l <~/runs)\n{script}"}

    def oidc(self, expiry: int) -> Files:
        """Return a home directory whose user has an ID token for alice."""
        settings = {
            "idp-issuer-url": "@SERVER@/@PORT@",
            "idp-certificate-authority": self.pki.path("ca.crt"),
            "client-id": "cli",
            "id-token": jwt("alice", expiry),
            "refresh-token": "first",
        }
        return self.home({"auth-provider": {"name": "oidc", "config": settings}})

    def _certificate(self, name: str) -> Json:
        return {
            "client-certificate-data": self.pki.data(f"{name}.crt"),
            "client-key-data": self.pki.data(f"{name}.key"),
        }

    def _files(self) -> Iterator[Form]:
        home, config = self.home(), self.config()
        both: Files = {**home, "a": self.config(ADMIN)}
        yield Form("~/.kube/config", ALICE, home, says='Using context "prod"')
        yield Form("no kubeconfig", ERROR, {}, says="there is no ~/.kube/config")
        yield Form("KUBECONFIG", LISTED, both, env={"KUBECONFIG": "../a"})
        yield Form("empty KUBECONFIG", ALICE, both, env={"KUBECONFIG": ""})
        yield Form("KUBECONFIG names no file", ERROR, both, env={"KUBECONFIG": "b"}, says="does not exist")
        yield Form("--kubeconfig", LISTED, both, "--kubeconfig ../a", {"KUBECONFIG": f"../{HOME_CONFIG}"})
        yield Form("--kubeconfig names no file", ERROR, both, "--kubeconfig b", says="No such file")
        users = {"current-context": "", "clusters": None, "users": [{"name": "me", "user": {"tokenFile": "token"}}]}
        parts: Files = {"x/a": users, "x/token": "bob-token", "b": config, "c": {"current-context": "no"}, "d": ""}
        yield Form("merged, missing and empty files", BOB, parts, env={"KUBECONFIG": "no:../d::../x/a:../b:../c"})
        merged, names = {"KUBECONFIG": "../x/a:../b:../c"}, "config current-context"
        yield Form("current context of merged files", "prod", parts, env=merged, command=names)
        unused = {
            "clusters": [*config["clusters"], {"name": "x", "cluster": {"certificate-authority": "no"}}, {"name": "y"}],
            "contexts": [*config["contexts"], {"name": "x", "context": {}}, {"name": "y", "context": None}],
            "users": [*config["users"], {"name": "x", "user": {"exec": {"interactiveMode": "?", "env": None}}}],
        }
        yield Form("incomplete unused entries", ALICE, {HOME_CONFIG: config | unused})
        for name, change, says in (
            ("no current context", {"current-context": ""}, "--context"),
            ("missing current context", {"current-context": "x"}, 'no context "x"'),
            ("missing cluster", {"clusters": None}, 'no server for cluster "prod"'),
            ("duplicate names", {"users": config["users"] * 2}, "defined twice"),
        ):
            yield Form(name, ERROR, {HOME_CONFIG: {**config, **change}}, says=says)
        yield Form("anchors, empty and unknown fields", ALICE, {HOME_CONFIG: YAML})
        for encoding in ("utf-8-sig", "utf-16"):
            yield Form(f"{encoding} with CRLF", ALICE, {HOME_CONFIG: YAML.replace("\n", "\r\n")}, encoding=encoding)
        yield Form("second YAML document", ALICE, {HOME_CONFIG: f"---\n{YAML}---\ncurrent-context: x\n"})
        yield Form("concatenated files", BOB, {HOME_CONFIG: YAML + YAML.replace("alice", "bob")})
        yield Form("invalid YAML", ERROR, {HOME_CONFIG: "a: b: c"}, says="line 1")
        account: Files = {"account/token": "bob-token", "account/namespace": "ci"}
        account["account/ca.crt"] = self.pki.text("ca.crt")
        env = {"KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": "@PORT@"}
        yield Form("in a pod", "bob in ci", account, env=env, in_pod=True)
        yield Form("in a pod with a kubeconfig", "alice in ci", account | home, env=env, in_pod=True)

    def _flags(self) -> Iterator[Form]:
        home, admin, path = self.home(), self.home(ADMIN), self.pki.path
        yield Form("--context", "bob in shop", home, "--context staging", says='"staging"')
        yield Form("--namespace", "bob in x", home, "--context staging -n x")
        yield Form("empty flags", "bob in shop", home, "--context staging --namespace= --kubeconfig= --as= --server=")
        yield Form("--user and --cluster", BOB, home, "--user bob --cluster prod")
        for flag in ("context", "user", "cluster"):
            yield Form(f"unknown --{flag}", ERROR, home, f"--{flag} x", says=f'no {flag} "x"')
        yield Form("--token", BOB, home, "--token bob-token")
        yield Form("flags only", BOB, {}, f"-s @SERVER@ --token bob-token --certificate-authority {path('ca.crt')}")
        identity = f"--client-certificate {path('bob.crt')} --client-key {path('bob.key')}"
        yield Form("--client-certificate", BOB, home, identity)
        untrusted = self.home(cluster={"certificate-authority-data": self.pki.data("other-ca.crt")})
        yield Form("wrong authority", ERROR, untrusted, says="certificate")
        yield Form("--insecure-skip-tls-verify", ALICE, untrusted, "--insecure-skip-tls-verify")
        yield Form("--as", BOB, admin, "--as bob --as-uid 7")
        yield Form("--as-group", LISTED, admin, "--as bob --as-group x --as-group readers")
        yield Form("--as-group without --as", ERROR, admin, "--as-group readers", says="add --as")

    def _tls(self) -> Iterator[Form]:
        inline, pki = "certificate-authority-data", self.pki
        relative = self.home(cluster={inline: None, "certificate-authority": "ca.crt"})
        bundle = f"Our authorities\n{pki.text('other-ca.crt')}{pki.text('ca.crt')}"
        yield Form("relative CA bundle", ALICE, {**relative, ".kube/ca.crt": bundle})
        yield Form("missing CA file", ERROR, relative, says=".kube/ca.crt")
        yield Form("wrapped base64", ALICE, self.home(cluster={inline: textwrap.fill(pki.data("ca.crt"))}))
        twice = self.home(cluster={"certificate-authority": pki.path("ca.crt")})
        yield Form("CA both inline and in a file", ERROR, twice, says="remove one")
        system = self.home(cluster={inline: None})
        yield Form("system authorities", ALICE, system, env={"SSL_CERT_FILE": pki.path("ca.crt")})
        yield Form("unknown authority", ERROR, system, says="certificate")
        yield Form("CA and insecure", ERROR, self.home(cluster={"insecure-skip-tls-verify": True}), says="both")
        yield Form("tls-server-name", ALICE, self.home(cluster={"tls-server-name": "kubernetes.test"}))
        yield Form("wrong tls-server-name", ERROR, self.home(), "--tls-server-name other.test", says="other.test")
        yield Form("server presents its CA certificate", ALICE, self.home(), certificate="ca")
        yield Form("path prefix", ALICE, self.home(), prefix="/k8s/clusters/c-1")
        anonymous = "system:anonymous in default"
        yield Form("no credentials over HTTP", anonymous, self.home(), certificate=None)
        yield Form("server without a scheme", anonymous, {}, "-s 127.0.0.1:@PORT@", certificate=None)
        no_user = self.config() | {"contexts": [{"name": "prod", "context": {"cluster": "prod"}}]}
        yield Form("context without a user", anonymous, {HOME_CONFIG: no_user}, certificate=None)

    def _users(self) -> Iterator[Form]:
        alice = self._certificate("alice")
        yield Form("certificate with a SEC1 key", ALICE, self.home(alice))
        yield Form("X.509 v1 certificate with a PKCS#1 key", BOB, self.home(self._certificate("bob")))
        wrong_key = alice | {"client-key-data": self.pki.data("server.key")}
        yield Form("certificate with a wrong key", ERROR, self.home(wrong_key), says="does not belong")
        yield Form("certificate without a key", ERROR, self.home(alice | {"client-key-data": ""}), says="client-key")
        yield Form("wrong token", ERROR, self.home({"token": "x"}), says="You must be logged in")
        yield Form("token with a line break", ERROR, self.home({"token": "a\nb"}), says="invalid characters")
        with_file = self.home({"token": "alice-token", "tokenFile": "token"})
        yield Form("tokenFile before token", BOB, {**with_file, ".kube/token": "bob-token\n"})
        yield Form("token and missing tokenFile", ALICE, with_file)
        basic = {"username": "alice", "password": "password"}
        yield Form("basic auth", ALICE, self.home(basic), mock_only=True)
        yield Form("basic auth and token", ERROR, self.home(basic | ADMIN), says="both")
        yield Form("as", BOB, self.home({**ADMIN, "as": "bob", "as-user-extra": {"example.com/a": ["b"]}}))
        yield Form("as-groups", LISTED, self.home({**ADMIN, "as": "bob", "as-groups": ["readers"]}))
        yield Form("oidc", ALICE, self.oidc(FAR_FUTURE), mock_only=True)
        yield Form("oidc with an expired token", BOB, self.oidc(1), script=lambda: issuer)

    def _plugins(self) -> Iterator[Form]:
        plugin, bob = self.plugin, credential({"token": "bob-token"})
        yield Form("plugin: relative command, stderr", BOB, plugin(f"echo Code 42 >&2\n{bob}"), says="Code 42")
        env = [{"name": "END", "value": "token"}, {"name": "EMPTY", "value": ""}]
        in_path = plugin(credential({"token": "$2-$END"}), command="sh", args=["../.kube/login", "", "bob"], env=env)
        yield Form("plugin: PATH, args and env", BOB, in_path)
        beta = credential({"token": "bob-token"}, f"{V1}beta1")
        yield Form("plugin: v1beta1", BOB, plugin(beta, apiVersion=f"{V1}beta1", interactiveMode=None))
        yield Form("plugin: wrong version", ERROR, plugin(beta), says="apiVersion")
        yield Form("plugin: v1alpha1", ERROR, plugin(bob, apiVersion=f"{V1}alpha1"), says="apiVersion")
        yield Form("plugin: no interactiveMode", ERROR, plugin(bob, interactiveMode=None), says="interactiveMode")
        yield Form("plugin: fails", ERROR, plugin("echo Session expired >&2; exit 255"), says="Session expired")
        yield Form("plugin: prints text", ERROR, plugin("echo hello"), says="ExecCredential")
        yield Form("plugin: installHint", ERROR, plugin("", command="./no", installHint="Ask IT"), says="Ask IT")
        named = credential({"token": "${name:-alice}-token"})
        ask = f"case $KUBERNETES_EXEC_INFO in *'\"interactive\":true'*) read name; esac\n{named}"
        yield Form("plugin: prompt", BOB, plugin(ask), typed="bob")
        yield Form("plugin: no terminal", ALICE, plugin(ask))
        yield Form("plugin: Never", ALICE, plugin(ask, interactiveMode="Never"), typed="bob")
        yield Form("plugin: Always, no terminal", ERROR, plugin(ask, interactiveMode="Always"), says="terminal")
        facts = f"grep @SERVER@ | grep audience | grep -qF {self.pki.data('ca.crt')}"
        inspect = f'if echo "$KUBERNETES_EXEC_INFO" | {facts}; then name=bob; fi\n{named}'
        yield Form("plugin: provideClusterInfo", BOB, plugin(inspect, provideClusterInfo=True))
        yield Form("plugin: no cluster info", ALICE, plugin(inspect))
        identity = {"clientCertificateData": self.pki.text("bob.crt"), "clientKeyData": self.pki.text("bob.key")}
        yield Form("plugin: certificate", BOB, plugin(credential(identity)))
        yield Form("plugin: static certificate first", ALICE, plugin("exit 1", self._certificate("alice")))
        yield Form("plugin: renewal after 401", ALICE, plugin(f"[ $run -gt 1 ] || name=revoked\n{named}"))
        once = plugin(f"[ $run = 1 ]\n{credential(ADMIN)}")
        yield Form("plugin: runs once", f"{LISTED} box.example.com/one", once, command="get cm,bx -o name")

    def _proxies(self) -> Iterator[Form]:
        proxied, proxy = f"{ALICE} by proxy", "me:p%40ss@@PROXY@"
        for scheme in ("http", "https", "socks5"):
            files = self.home(cluster={"proxy-url": f"{scheme}://{proxy}"})
            yield Form(f"proxy-url: {scheme}", proxied, files, env={"NO_PROXY": "*"}, proxy_has_tls=scheme == "https")
        yield Form("proxy refuses", ERROR, self.home(cluster={"proxy-url": "http://@PROXY@"}), says="through the proxy")
        yield Form("proxy-url: ftp", ERROR, self.home(cluster={"proxy-url": "ftp://@PROXY@"}), says="invalid proxy")
        # Loopback addresses are never proxied. 0.0.0.0 does not count as one, but reaches the same listener.
        remote, env = self.home(cluster={"server": "https://0.0.0.0:@PORT@"}), {"HTTPS_PROXY": f"http://{proxy}"}
        yield Form("HTTPS_PROXY", proxied, remote, env=env)
        yield Form("HTTPS_PROXY and loopback", ALICE, self.home(), env=env)
        yield Form("HTTPS_PROXY with SOCKS", proxied, remote, env={"HTTPS_PROXY": f"socks5://{proxy}"})
        yield Form("https_proxy without a scheme", proxied, remote, env={"https_proxy": proxy})
        yield Form("HTTP_PROXY and ALL_PROXY", ALICE, remote, env={"HTTP_PROXY": proxy, "ALL_PROXY": proxy})
        yield Form("NO_PROXY", ALICE, remote, env=env | {"NO_PROXY": "<local>, .test,0.0.0.0/8"})
        yield Form("NO_PROXY for another port", proxied, remote, env=env | {"NO_PROXY": "0.0.0.0:1"})

    def _responses(self) -> Iterator[Form]:
        admin, reader = self.home(ADMIN), "--as bob --as-group readers"
        yield Form("custom kind, broken API group", "box.example.com/one", admin, reader, command="get bx -o name")
        yield Form("unknown kind", ERROR, admin, command="get crates", says="resource type")
        yield Form("pages", f"configmap/a {LISTED}", admin, script=first(page("a", "more")))
        again = Response(429, "slow down", {"Retry-After": "0"})
        yield Form("429 ten times", LISTED, admin, script=first(*[again] * 10))
        yield Form("429 eleven times", ERROR, admin, script=first(*[again] * 11), says="slow down")
        yield Form("503 with Retry-After", LISTED, admin, script=first(Response(503, "", {"Retry-After": "1"})))
        yield Form("503", ERROR, admin, script=first(status(503, "ServiceUnavailable", "down")), says="down")
        yield Form("502", ERROR, admin, script=first(Response(502, "<html>")), says="502 Bad Gateway")
        yield Form("login page", ERROR, admin, script=first(Response(200, "<html>")), says="not JSON")
        yield Form("closed connection", LISTED, admin, script=first(Response(HANG_UP)))
        yield Form("silence", ERROR, admin, "--request-timeout 1", script=first(Response(SILENCE)), says="within 1s")
