"""Checks docs/schemas with an independent validator. Run it at the top of the repository.

Every system, project, campaign and schedule file must pass, and fail with a misspelt key.
"""

import json
import subprocess
import sys
import tomllib
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from jsonschema import Draft7Validator  # type: ignore[import-untyped]

# Each kind of file, with a key that only it has at the top.
KINDS = {
    "system": "client",
    "project": "profile",
    "campaign": "matrix",
    "schedule": "tribunal_schedule",
}
# Tables whose keys the user names.
FREE = {"ports", "option", "options", "ranges", "lists", "env", "functions", "profile"}
FREE |= {"copy", "secrets", "texts", "ulimits"}


def documents() -> Iterator[tuple[str, Any]]:
    """Names and contents of the files that may have a schema."""
    patterns = ["*.toml", "*schedule*.json", "systems/*.json", ":!*Cargo.toml", ":!*manifest.toml"]
    for name in subprocess.check_output(["git", "ls-files", *patterns], text=True).splitlines():
        text = Path(name).read_text(encoding="utf-8-sig")
        yield name, tomllib.loads(text) if name.endswith(".toml") else json.loads(text)


def misspell(value: Any, path: tuple[str, ...]) -> Iterator[tuple[str, ...]]:
    """Misspells one key after the other in place, and yields its path meanwhile."""
    if isinstance(value, list):
        for item in value:
            yield from misspell(item, path)
    elif isinstance(value, dict):
        for key in list(value):
            if path[-1] not in FREE:
                value[key + "x"] = value.pop(key)
                yield (*path, key)
                value[key] = value.pop(key + "x")
            yield from misspell(value[key], (*path, key))


def main() -> None:
    files = list(documents())
    counts: Counter[str] = Counter()
    tried, errors = set(), []
    for kind, key in KINDS.items():
        schema = json.loads(Path(f"docs/schemas/{kind}.json").read_bytes())
        Draft7Validator.check_schema(schema)
        validator = Draft7Validator(schema)
        for name, content in (file for file in files if key in file[1]):
            counts[kind] += 1
            errors += [f"{name}: {error.message}" for error in validator.iter_errors(content)]
            for path in misspell(content, (kind,)):
                if path not in tried and validator.is_valid(content):
                    errors.append(f"{name}: a misspelt {'.'.join(path)} passes")
                tried.add(path)
        if not counts[kind]:
            errors.append(f"found no {kind} file")
    print(f"schemas: checked {dict(counts)} and {len(tried)} misspelt keys")
    sys.exit("\n".join(errors) or None)


if __name__ == "__main__":
    main()
