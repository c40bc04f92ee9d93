"""Node for Maelstrom's workload unique-ids. Its argument is a statement for each request."""

import json
import os
import sys
import time

for line in sys.stdin:
    request = json.loads(line)
    body = request["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "init":
        print(time.time(), os.getpid(), os.getcwd(), id(reply), os.environ, file=sys.stderr)
    else:
        reply["id"] = os.urandom(8).hex()
        exec(sys.argv[1])  # noqa: S102
    print(json.dumps({"src": request["dest"], "dest": request["src"], "body": reply}), flush=True)
