"""Prints pairs of Avro definitions, one JSON object per line. See README.md.

pairs.py history GIT_DIRECTORY...    every version of every .avsc file, and every change to one
pairs.py random SEED COUNT           generated definitions, each with a mutation of itself
"""

import copy
import json
import random
import subprocess
import sys

PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"]
NAMES = ["A", "B", "C", "D", "E", "F", "G", "H"]
NAMESPACES = ["", "a", "b"]
FIELDS = ["p", "q", "r", "s"]
VALUES = [None, None, None, 0, 1.5, 2**40, True, "", "X", "NaN", [], [1], [None], {}, {"p": 1}, {"q": "X"}]
ODD_MEMBERS = [
    *(("name", name) for name in ["b-c", "1a", "A$", "é", "int", "a.int", ".A", "a..A", ""]),
    *(("aliases", aliases) for aliases in ["A", [1], ["b-c"], [".A"]]),
    *(("symbols", symbols) for symbols in [["X", "X"], ["X Y"], [], [1]]),
    *(("order", order) for order in ["IGNORE", "up", None]),
    *(("size", size) for size in [-1, "4", 2.0, 2**31]),
    *(("namespace", namespace) for namespace in ["a-b", "a.", None]),
    ("logicalType", "date"),
    ("doc", 1),
]


def history(directory):
    def git(*arguments):
        return subprocess.run(["git", "-C", directory, *arguments], capture_output=True, check=True).stdout.decode()

    log = git("log", "--all", "--raw", "--no-abbrev", "--find-renames", "--format=", "--", "*.avsc")
    texts, changes = {}, set()
    for line in filter(None, log.splitlines()):
        old, new = line.split()[2:4]
        path = line.split("\t")[-1]
        blobs = [blob for blob in (old, new) if blob.strip("0")]
        for blob in blobs:
            if blob not in texts:
                texts[blob] = git("cat-file", "blob", blob)
                yield {"what": f"{path} {blob:.8}", "old": texts[blob]}
        if len(set(blobs)) == 2 and (old, new) not in changes:
            changes.add((old, new))
            yield {"what": f"{path} {old:.8}..{new:.8}", "old": texts[old], "new": texts[new]}


class Generator:
    """Draws from few names, so that types collide, refer to each other and match by structure."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.defined = []

    def named(self, kind, **members):
        name = self.random.choice([name for name in NAMES if name not in self.defined] or NAMES)
        self.defined.append(name)
        if self.random.random() < 0.1:
            members["namespace"] = self.random.choice(NAMESPACES)
        return {"type": kind, "name": name, **members}

    def field(self, name, depth):
        field = {"name": name, "type": self.type(depth)}
        if self.random.random() < 0.3:
            field["default"] = self.random.choice(VALUES)
        elif isinstance(field["type"], list) and field["type"][:1] == ["null"]:
            field["default"] = None
        return field

    def record(self, depth):
        record = self.named("record")
        names = self.random.sample(FIELDS, self.random.randint(0 if depth else 2, 3))
        return {**record, "fields": [self.field(name, depth + 1) for name in names]}

    def type(self, depth, in_union=False):
        kinds = ["primitive", "enum", "fixed", "reference", "array", "map", "record", "union"]
        weights = [1 if in_union else 5, 1, 0.5, 2 if in_union else 0.1, 0.7, 0.3, 4 if in_union else 1, 0.02 if in_union else 5]
        kind = self.random.choices(kinds, weights)[0] if depth < 4 and len(self.defined) < len(NAMES) else "primitive"
        if kind == "primitive":
            return self.random.choice(PRIMITIVES[1:])
        if kind == "enum":
            return self.named("enum", symbols=self.random.sample(["X", "Y", "Z"], 2))
        if kind == "fixed":
            return self.named("fixed", size=self.random.randint(1, 2))
        if kind == "reference":
            return self.random.choice(self.defined if self.random.random() < 0.9 else NAMES)
        if kind == "record":
            return self.record(depth)
        if kind == "union":
            branches = [self.type(depth, in_union=True) for _ in range(self.random.randint(1, 3))]
            return ["null"] * self.random.randint(0, 1) + branches
        return {"type": kind, "items" if kind == "array" else "values": self.type(depth + 1)}

    def mutate(self, root):
        node = self.random.choice(list(parts(root)))
        action = self.random.random()
        if isinstance(node, list):
            if action < 0.3:
                self.random.shuffle(node)
            elif action < 0.65 and node:
                node.pop(self.random.randrange(len(node)))
            else:
                has_fields = node and isinstance(node[0], dict) and is_field(node[0])
                item = self.field(self.random.choice("tuv"), 2) if has_fields else self.type(2, in_union=True)
                node.insert(self.random.randint(0, len(node)), item)
        elif action < 0.04:
            node.update([self.random.choice(ODD_MEMBERS)])
        elif "name" not in node:
            node["items" if "items" in node else "values"] = self.type(2)
        elif action < 0.2:
            node["aliases"] = [self.random.choice(FIELDS if is_field(node) else [*NAMES, "a.A", "b.B"])]
        elif action < 0.55:
            self.rename(root, node)
        elif not is_field(node):
            node["namespace"] = self.random.choice(NAMESPACES)
        elif action < 0.7:
            node["default"] = self.random.choice(VALUES)
        else:
            node["type"] = ["null", node["type"]] if action < 0.8 else self.type(2)

    def rename(self, root, node):
        old = node["name"]
        node["name"] = f"{old}2"
        if self.random.random() < 0.5:
            node["aliases"] = [old]
        for part in parts(root):
            for key in range(len(part)) if isinstance(part, list) else ["type", "items", "values"] & part.keys():
                if part[key] == old:
                    part[key] = node["name"]

    def pair(self):
        self.defined = []
        old = {**self.record(0), "namespace": self.random.choice(NAMESPACES)}
        new = copy.deepcopy(old)
        for _ in range(self.random.randint(1, 4)):
            self.mutate(new)
        return {"old": old, "new": new}


def is_field(node):
    return node.get("type") not in ("record", "enum", "fixed", "array", "map")


def parts(node):
    """The types, fields, unions and lists of fields in a definition."""
    if isinstance(node, (dict, list)):
        yield node
        for child in node if isinstance(node, list) else map(node.get, ["type", "items", "values", "fields"]):
            yield from parts(child)


def main(mode, *arguments):
    if mode == "history":
        rows = (row for directory in arguments for row in history(directory))
    else:
        seed, count = map(int, arguments)
        generator = Generator(seed)
        rows = ({"what": f"seed {seed}, pair {number}", **generator.pair()} for number in range(count))
    for row in rows:
        print(json.dumps(row))


if __name__ == "__main__":
    main(*sys.argv[1:])
