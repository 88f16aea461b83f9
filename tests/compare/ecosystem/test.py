"""Tests the ecosystem check: `run ecosystem.test SQUALL`. Shell scripts stand in for other builds."""

import shlex
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

MANIFEST = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop, annotations: {squall.dev/on-sigterm: finish}}
spec:
  replicas: 2
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      containers:
      - {name: shop, image: "acme/shop:1", readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 2}}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {selector: {app: shop}, ports: [{port: 80}]}
"""


class EcosystemTest(unittest.TestCase):
    """Compares builds on one repository, whose only error is a missing preStop hook."""

    squall: str

    def setUp(self) -> None:
        """Create the repository."""
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.manifest = self.directory / "shop/app.yaml"
        self.manifest.parent.mkdir()
        self.manifest.write_text(MANIFEST)
        self.settings = self.directory / "ecosystem.toml"
        self.settings.write_text('shop = {paths = ["app.yaml"], flags = ["--only", "rollout"]}')

    def test_differences(self) -> None:
        """Differences are listed under their rules, and a build runs again only for a changed input."""
        squall = f'{shlex.quote(self.squall)} "$@"'
        output = self._compare(self.squall, self._build(f"{squall} | sed s/pre-stop/other/"))
        self.assertIn("1 appeared, 1 disappeared, 0 changed; 1 of 1", output)
        self.assertIn("\npre-stop\n  - error: shop/app.yaml:11 ", output)
        self.assertIn("\nother\n  + error: shop/app.yaml:11 ", output)

        output = self._compare(self.squall, self._build(f"{squall} | sed /severity/s/error/advice/"))
        self.assertIn("\npre-stop\n  ~ error -> advice: shop/app.yaml:11 ", output)
        self.assertIn("Changed exit codes\n  shop: 1 -> 0", output)
        self.assertNotIn(f"testing shop with {self.squall}", output)

        self.manifest.write_text(f"{MANIFEST}\n")
        output = self._compare(self.squall, self.squall)
        self.assertIn("0 appeared, 0 disappeared, 0 changed; 1 of 1", output)
        self.assertEqual(output.count(f"testing shop with {self.squall}"), 1)

    def test_failures(self) -> None:
        """A run without a report fails the comparison, and is not reused."""
        for script, timeout, message in [
            ("echo panicked >&2; exit 101", 60, "exited with code 101 and no report\n    panicked"),
            ("echo '{'", 60, "exited with code 0 and no report"),
            ("kill -KILL $$", 60, "was killed by signal 9"),
            ("sleep 600", 0.1, "timed out after 0.1 s"),
        ]:
            build = self._build(script)
            output = self._compare(build, build, f"--timeout={timeout}", exit_code=1)
            self.assertIn(f"shop: the new build {message}", output)
            self.assertEqual(output.count("testing shop"), 2)

    def test_invalid_settings(self) -> None:
        """The settings cannot allow commands, and a misspelling is not ignored."""
        for settings, message in {
            'shop.flags = ["--allow-commands"]': "shop cannot use --allow-commands",
            'shop.path = ["."]': "only the keys paths and flags",
            'shops.paths = ["."]': "no repository named shops",
        }.items():
            self.settings.write_text(settings)
            self.assertIn(message, self._compare(self.squall, self.squall, exit_code=2))

    def _build(self, script: str) -> str:
        path = self.directory / "build"
        path.write_text(f"#!/bin/sh\n{script}\n")
        path.chmod(0o755)
        return str(path)

    def _compare(self, old: str, new: str, *flags: str, exit_code: int = 0) -> str:
        command = [str(Path(__file__).parents[1] / "run"), "ecosystem", old, new, str(self.directory), *flags]
        process = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        self.assertEqual(process.returncode, exit_code, process.stdout)
        return process.stdout


if __name__ == "__main__":
    EcosystemTest.squall = str(Path(sys.argv.pop(1)).absolute())
    tests = unittest.defaultTestLoader.loadTestsFromTestCase(EcosystemTest)
    sys.exit(not unittest.TextTestRunner().run(tests).wasSuccessful())
