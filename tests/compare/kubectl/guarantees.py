"""What Squall promises beyond kubectl's behavior. Each check runs against the mock."""

import itertools
import json
import os
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from . import trial
from .apiserver import Json, Request, Response, item, page, status
from .forms import ADMIN, Files, Forms, credential, first, issuer
from .trial import ERROR, HOME_CONFIG, LISTED, Form, Result

WATCH = "get configmaps -o name --watch"
WRITES = (
    "create configmap a",
    "delete configmap --all",
    "label configmap --all a=b",
    "run a --image=a",
    "rollout restart deployment/a",
    "drain a",
    "auth whoami",
    "snapshot save a",
    "fault kill node-0",
)


def events(*changes: tuple[str, Json | str]) -> Response:
    """Return a watch stream."""
    return Response(200, "".join(json.dumps({"type": kind, "object": value}) + "\n" for kind, value in changes))


@dataclass
class Guarantees:
    """The checks. Each raises AssertionError if it fails."""

    forms: Forms
    squall: str
    kubectl: str

    def all(self) -> list[Callable[[], None]]:
        """Return every check, the slowest first."""
        return [
            self.slow_login_is_not_restarted,
            self.watch_backs_off_and_reports,
            self.watch_resumes_and_relists,
            self.expired_credentials_are_renewed,
            self.rejected_login_ends_a_watch,
            self.refreshed_tokens_are_saved,
            self.list_takes_one_request,
            self.log_options_reach_the_server,
            self.writes_never_reach_the_cluster,
            self.local_cluster_comes_first,
            self.why_requests_no_secret_values,
        ]

    def _run(self, form: Form) -> Result:
        result = trial.run(form, self.squall, self.forms.pki)
        assert result.outcome == form.expected and form.says in result.stderr, result
        return result

    def slow_login_is_not_restarted(self) -> None:
        """Outlast both --request-timeout and the 12 seconds after which the gRPC client repeats a call."""
        files = self.forms.plugin(
            f"[ $run = 1 ] || {{ sleep 13; name=admin; }}\n{credential({'token': '$name-token'})}"
        )
        result = self._run(Form("", LISTED, files, "--request-timeout 10s"))
        assert (result.home / "runs").read_text() == "\n\n", result

    def watch_backs_off_and_reports(self) -> None:
        """Wait longer after each failure, and stop at a refusal."""
        script = first(page("a"), Response(503), events(), status(403, "Forbidden", "revoked"))
        result = self._run(Form("", ERROR, self.forms.home(ADMIN), command=WATCH, script=script, says="revoked"))
        pauses = [later.time - earlier.time for earlier, later in itertools.pairwise(result.requests[1:])]
        assert pauses[0] >= 0.8 and pauses[1] >= 1.6, pauses
        assert result.stderr.count("warning: watching configmaps failed") == 2, result

    def watch_resumes_and_relists(self) -> None:
        """Resume a cut watch at its bookmark, and list again after 410."""
        changes = events(("ADDED", item("b", 2)), ("BOOKMARK", item("", 7)))
        script = first(page("a"), changes, events(("ERROR", status(410, "Expired", "").body)), page("c"), Response(403))
        result = self._run(Form("", ERROR, self.forms.home(ADMIN), command=WATCH, script=script))
        assert result.stdout.split() == ["configmap/a", "configmap/b", "configmap/c"], result
        assert [request.query.get("resourceVersion") for request in result.requests] == [None, "1", "7", None, "1"]

    def expired_credentials_are_renewed(self) -> None:
        """Replace a certificate that expires while the server asks to wait, without needing a 401."""
        fields = {
            "clientCertificateData": self.forms.pki.text("bob.crt"),
            "clientKeyData": self.forms.pki.text("bob.key"),
            "expirationTimestamp": "$(date -u -d '5 seconds' +%FT%TZ)",
        }
        files = self.forms.plugin(f"if [ $run = 1 ]; then\n{credential(fields)}else\n{credential(ADMIN)}fi")
        result = self._run(Form("", LISTED, files, script=first(Response(429, "", {"Retry-After": "5"}))))
        assert [request.user for request in result.requests] == ["bob", "admin"], result

    def rejected_login_ends_a_watch(self) -> None:
        """Log in once more after a 401, and then give up."""
        files = self.forms.plugin(credential({"token": "token-$run"}))
        result = self._run(Form("", ERROR, files, command=WATCH, script=first(page("a")), says="must be logged in"))
        assert len(result.requests) == 3, result

    def refreshed_tokens_are_saved(self) -> None:
        """Keep kubectl logged in when the issuer replaces the refresh token."""
        result = self._run(Form("", "bob in default", self.forms.oidc(1), script=lambda: issuer))
        user = json.loads((result.home / HOME_CONFIG).read_text())["users"][0]["user"]
        assert user["auth-provider"]["config"]["refresh-token"] == "second", user

    def list_takes_one_request(self) -> None:
        """Send no version or discovery request, and leave the selectors to the server."""
        result = self._run(Form("", LISTED, self.forms.home(ADMIN), "-l a=b --field-selector metadata.name=one"))
        query = {"labelSelector": "a=b", "fieldSelector": "metadata.name=one", "limit": "500"}
        assert [request.query for request in result.requests] == [query], result

    def log_options_reach_the_server(self) -> None:
        """Request only the end of the previous log."""
        pod = {"metadata": {"name": "a", "namespace": "default"}, "spec": {"containers": [{"name": "app"}]}}
        script = first(Response(200, pod), Response(200, "panic\n"))
        result = self._run(Form("", "panic", self.forms.home(ADMIN), command="logs a -p --tail 5", script=script))
        assert result.requests[-1].query == {"container": "app", "previous": "true", "tailLines": "5"}, result

    def writes_never_reach_the_cluster(self) -> None:
        """Send nothing by default, and only GET if the user names the cluster."""
        files = self.forms.home(ADMIN)
        for command in WRITES:
            assert not self._run(Form("", ERROR, files, "--context prod", command=command)).requests, command
            result = self._run(Form("", ERROR, files, f"--kubeconfig ../{HOME_CONFIG}", command=command))
            assert all(request.method == "GET" for request in result.requests), result
        assert not self._run(Form("", ERROR, files, env={"SQUALL_KUBECONFIG_FALLBACK": "off"})).requests

    def local_cluster_comes_first(self) -> None:
        """Prefer .squall, unless it lacks the requested context or the command is `kubectl why`."""
        contexts = [{"name": "local", "context": {"cluster": "prod", "user": "bob"}}]
        local = self.forms.config() | {"current-context": "local", "contexts": contexts}
        files: Files = {**self.forms.home(ADMIN), "project/.squall/kubeconfig": local}
        self._run(Form("", "bob in default", files))
        self._run(Form("", LISTED, files, "--context prod"))
        plugins = self.forms.pki.directory.with_name("plugins")
        plugins.mkdir()
        Path(plugins, "kubectl-why").symlink_to(self.squall)
        form = Form("", "", files, env={"PATH": f"{plugins}:{os.environ['PATH']}"}, command="why deployment/web")
        result = trial.run(form, self.kubectl, self.forms.pki)
        assert {request.user for request in result.requests} == {"admin"}, result

    def why_requests_no_secret_values(self) -> None:
        """Look for a pod's pull secret only in tables without objects."""
        waiting = {"reason": "ErrImagePull", "message": "pull access denied: 401 Unauthorized"}
        containers = [{"name": "app", "image": "registry.test/app"}]
        pod = {
            "metadata": {"name": "a", "namespace": "default"},
            "spec": {"nodeName": "n", "containers": containers, "imagePullSecrets": [{"name": "login"}]},
            "status": {"phase": "Pending", "containerStatuses": [{"name": "app", "state": {"waiting": waiting}}]},
        }
        rows = [{"cells": ["login", "kubernetes.io/dockerconfigjson"]}]
        table = {"columnDefinitions": [{"name": "Name"}, {"name": "Type"}], "rows": rows}

        def respond(request: Request) -> Response | None:
            if "/secrets" in request.path:
                return Response(200, table)
            return Response(200, pod) if request.path.endswith("/pods/a") else None

        form = Form("", "", self.forms.home(ADMIN), command="why pod/a", script=lambda: respond)
        result = trial.run(form, self.squall, self.forms.pki)
        asked = {(one.accept, one.query.get("includeObject")) for one in result.requests if "/secrets" in one.path}
        assert asked == {("application/json;as=Table;v=v1;g=meta.k8s.io", "None")}, result
        assert "pod/a" in result.stdout and "does not exist" not in result.stdout, result
