"""Reads `etcdctl get -w json`, and prints what an import must keep of each key."""
import hashlib
import json
import sys

keys = json.load(sys.stdin).get("kvs", [])
revisions = sorted({key[field] for key in keys for field in ("create_revision", "mod_revision")})
rank = {revision: number for number, revision in enumerate(revisions)}
for key in keys:
    value = hashlib.sha256(key.get("value", "").encode()).hexdigest()
    print(key["key"], value, key.get("lease", 0), rank[key["create_revision"]], rank[key["mod_revision"]])
