"""Client that only tells roles: n2 leads, and the others follow."""

import json
import sys

for line in sys.stdin:
    request = json.loads(line)
    role = "leader" if request["endpoint"].split(":")[0].endswith("2") else "follower"
    print(json.dumps({"id": request["id"], "type": "ok", "role": role, "term": 1}), flush=True)
