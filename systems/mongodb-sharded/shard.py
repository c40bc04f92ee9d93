"""Adds shards to a cluster, and spreads the collection of the clients over them.

Usage: shard.py ROUTER SHARD..., with each shard as NAME/MEMBERS.
"""

import sys
from typing import Any

from pymongo import MongoClient

router = MongoClient[Any](sys.argv[1])
for shard in sys.argv[2:]:
    router.admin.command("addShard", shard)
router.admin.command("enableSharding", "tribunal")
router.admin.command("shardCollection", "tribunal.objects", key={"_id": "hashed"})
print("keys are on", *sorted(router.tribunal.command("collStats", "objects")["shards"]))
