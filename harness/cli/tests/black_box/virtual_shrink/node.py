"""Node for Maelstrom's workload unique-ids, which counts from 0 after each start.

The file `prefix` in the folder of its argument has an expression for the beginning of each id.
"""

import json
import os
import sys

token = os.urandom(8).hex()
print(token, file=sys.stderr)
with open(sys.argv[1] + "prefix", encoding="utf-8") as file:
    prefix = eval(file.read())

for count, line in enumerate(sys.stdin):
    request = json.loads(line)
    body = request["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], "id": f"{prefix}-{count}"}
    print(json.dumps({"src": request["dest"], "dest": request["src"], "body": reply}), flush=True)
