"""Compares the signatures of the public crates with those of earlier releases.

Usage: run signatures REVISION...

cargo-semver-checks finds missing items, but not changed types. This program lists every function, field, variant and
constant that a program can name, from rustdoc's JSON. It prints those whose types have changed, and then exits with 1.
"""

import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[3]
CRATES = ["squall-proto", "squall-api", "squall-client", "squall-cluster"]
Json = Any
# The crate that documents an item, and the item's ID there.
Ref = tuple[str, int]


class Api:
    """The public items of one source tree."""

    def __init__(self, tree: Path) -> None:
        """Document the public crates, and collect their items."""
        target = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")) / "signatures"
        flags = "-Z unstable-options --output-format json --document-hidden-items --cap-lints allow"
        environment = os.environ | {"RUSTC_BOOTSTRAP": "1", "RUSTDOCFLAGS": flags, "RUSTC_WORKSPACE_WRAPPER": ""}
        command = ["cargo", "doc", "--quiet", "--locked", "--lib", "--no-deps", f"--target-dir={target}"]
        subprocess.run(command + [f"--package={name}" for name in CRATES], cwd=tree, env=environment, check=True)
        names = [name.replace("-", "_") for name in CRATES]
        self.crates = {name: json.loads((target / "doc" / f"{name}.json").read_text()) for name in names}
        self.definitions = {
            tuple(summary["path"]): (name, int(number))
            for name, crate in self.crates.items()
            for number, summary in crate["paths"].items()
            if summary["crate_id"] == 0
        }
        # By path and kind, because a function and a module may have the same path.
        self.items: dict[tuple[str, str], Ref] = {}
        for name, crate in self.crates.items():
            self.visit((name, crate["root"]), name, ())

    def item(self, ref: Ref) -> Json:
        """Return an item, or None if its crate does not document it."""
        return self.crates[ref[0]]["index"].get(str(ref[1]))

    def resolve(self, ref: Ref) -> Ref:
        """Return the definition of an item that another public crate may define."""
        summary = self.crates[ref[0]]["paths"].get(str(ref[1]), {"path": []})
        return ref if self.item(ref) else self.definitions.get(tuple(summary["path"]), ref)

    def aliased(self, ref: Ref) -> Ref:
        """Follow type aliases that only rename a type."""
        target = (self.item(ref) or {"inner": {}})["inner"].get("type_alias", {}).get("type", {}).get("resolved_path")
        is_rename = target and self.item(self.resolve((ref[0], target["id"]))) and not target["args"]
        return self.aliased(self.resolve((ref[0], target["id"]))) if is_rename else ref

    def visit(self, ref: Ref, path: str, parents: tuple[Ref, ...]) -> None:
        """Collect an item under a path, and everything below it."""
        ref = self.aliased(self.resolve(ref))
        if not self.item(ref) or ref in parents:
            return
        [kind] = self.item(ref)["inner"]
        self.items[path, "type" if kind in ("struct", "enum", "type_alias") else kind] = ref
        for child in self.children(ref):
            item = self.item((ref[0], child))
            use = item["inner"].get("use")
            if use and use["id"] is not None:
                name = path if use["is_glob"] else f"{path}::{use['name']}"
                self.visit((ref[0], use["id"]), name, (*parents, ref))
            elif item["name"]:
                self.visit((ref[0], child), f"{path}::{item['name']}", (*parents, ref))

    def children(self, ref: Ref) -> Iterator[int]:
        """Yield the fields, variants, members and inherent methods of an item."""
        [inner] = self.item(ref)["inner"].values()
        if not isinstance(inner, dict):
            return
        shape = inner.get("kind")
        fields = next(iter(shape.values())) if isinstance(shape, dict) else []
        yield from (field for field in (fields["fields"] if isinstance(fields, dict) else fields) if field is not None)
        yield from inner.get("items", []) + inner.get("variants", [])
        for number in inner.get("impls", []):
            block = self.item((ref[0], number))["inner"]["impl"]
            yield from block["items"] if block["trait"] is None else []

    def is_uncallable(self, ref: Ref) -> bool:
        """Return whether a function takes a type of its crate that no program can name."""
        function = self.item(ref)["inner"].get("function", {"sig": {"inputs": []}})
        numbers = [kind["resolved_path"]["id"] for _, kind in function["sig"]["inputs"] if "resolved_path" in kind]
        paths = self.crates[ref[0]]["paths"]
        own = [number for number in numbers if paths.get(str(number), {"crate_id": 0})["crate_id"] == 0]
        return any(self.aliased((ref[0], number)) not in self.items.values() for number in own)

    def signature(self, ref: Ref, names: dict[Ref, str]) -> Json:
        """Return the types of an item, with each named type replaced by its entry in `names` or by its last name."""

        def normal(crate: str, value: Json) -> Json:
            if isinstance(value, list):
                return [normal(crate, part) for part in value]
            if not isinstance(value, dict):
                return value
            if "id" in value:
                target = self.aliased(self.resolve((crate, value["id"])))
                summary = self.crates[crate]["paths"].get(str(value["id"]), {"path": value["path"].split("::")})
                return [names.get(target, summary["path"][-1]), normal(crate, value["args"])]
            return {key: normal(crate, part) for key, part in value.items() if key not in ("lifetime", "name")}

        [(kind, inner)] = self.item(ref)["inner"].items()
        match kind:
            case "function":
                inputs = [parameter for _, parameter in inner["sig"]["inputs"]]
                return normal(ref[0], [inputs, inner["sig"]["output"], inner["generics"], inner["header"]["is_async"]])
            case "constant" | "static" | "assoc_const" | "type_alias":
                return normal(ref[0], inner["type"])
            case "struct_field":
                return normal(ref[0], inner)
        return None


def breaks(old: Api, new: Api) -> Iterator[str]:
    """Describe each item that is gone or has another signature. A type is known by any path of both versions."""
    shared = sorted(old.items.keys() & new.items.keys())
    new_names = {new.items[key]: key[0] for key in shared}
    old_names = {old.items[key]: new_names[new.items[key]] for key in shared}
    for (path, kind), ref in old.items.items():
        if (path, kind) not in new.items:
            yield f"{path} is gone"
            continue
        before, after = old.signature(ref, old_names), new.signature(new.items[path, kind], new_names)
        if before != after and not old.is_uncallable(ref):
            yield f"{path} has changed\n  from {json.dumps(before)}\n  to   {json.dumps(after)}"


def main() -> int:
    """Compare the working tree with each revision."""
    new = Api(ROOT)
    found = 0
    for revision in sys.argv[1:]:
        with tempfile.TemporaryDirectory() as tree:
            pack, unpack = ["git", "archive", revision], ["tar", "-xm", "-C", tree]
            archive = subprocess.run(pack, cwd=ROOT, stdout=subprocess.PIPE, check=True)
            subprocess.run(unpack, input=archive.stdout, check=True)
            old = Api(Path(tree))
        problems = list(breaks(old, new))
        print(*problems, f"{revision}: {len(old.items)} public items, {len(problems)} breaks", sep="\n")
        found += len(problems)
    return int(found > 0)


if __name__ == "__main__":
    sys.exit(main() if len(sys.argv) > 1 else __doc__)
