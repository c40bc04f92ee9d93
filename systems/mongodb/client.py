"""Client of MongoDB, for a member of a replica set or a mongos.

Each key is a document {_id, value} in the collection tribunal.objects. Options: `w`, `read` for
single reads, and `txn-read` for transactions.
"""

from typing import Any

import pymongo
from pymongo import MongoClient, WriteConcern
from pymongo.client_session import ClientSession
from pymongo.collection import Collection
from pymongo.errors import ConfigurationError, OperationFailure, PyMongoError
from pymongo.read_concern import ReadConcern
from tribunal_client import Client, Fail, Node, no_effect, serve, time_left

NAMESPACE_EXISTS, WRITE_CONFLICT = 48, 112
PRIMARY = 1
# Makes an update a write even if the value stays the same. A deposed primary would confirm it alone.
COUNT = {"$inc": {"changes": 1}}

# A driver is slow to make and to close. It drops a connection that has an unanswered request.
drivers: dict[str, MongoClient[Any]] = {}


def driver(address: str) -> MongoClient[Any]:
    if address not in drivers:
        drivers[address] = MongoClient(
            address, directConnection=True, retryReads=False, retryWrites=False
        )
    return drivers[address]


def deadline() -> Any:
    """Lets the driver give up by itself, before `serve` would interrupt it."""
    return pymongo.timeout(time_left() * 0.9)


class Mongo(Client):
    def __init__(self, node: Node) -> None:
        self.node = node
        w = node.options.get("w", "majority")
        self.write_concern = WriteConcern(int(w) if w.isdigit() else w)
        with deadline():
            state = driver(node.endpoint).admin.command("isMaster")
        is_router = state.get("msg") == "isdbgrid"
        self.primary: str | None = node.endpoint if is_router else state.get("primary")

    def setup(self) -> None:
        # Before version 4.4, a transaction cannot create a collection.
        with deadline():
            while self.primary is None:
                self.find_primary()
            try:
                database = driver(self.primary).tribunal
                database.command("create", "objects", writeConcern={"w": "majority"})
            except OperationFailure as error:
                if error.code != NAMESPACE_EXISTS:
                    raise

    def role(self) -> tuple[str, int]:
        with deadline():
            status = driver(self.node.endpoint).admin.command("replSetGetStatus")
        return "leader" if status["myState"] == PRIMARY else "follower", max(status["term"], 0)

    def find_primary(self) -> None:
        self.primary = driver(self.node.endpoint).admin.command("isMaster").get("primary")

    def objects(self) -> Collection[Any]:
        """The collection at the primary in which the client's own node believes."""
        if self.primary is None:
            with no_effect():
                self.find_primary()
        if self.primary is None:
            raise Fail("the node knows no primary")
        self.answered_by = self.primary.rsplit(":", 1)[0]
        read = ReadConcern(self.node.options.get("read", "linearizable"))
        database = driver(self.primary).tribunal
        return database.get_collection("objects", None, None, self.write_concern, read)

    def invoke(self, f: str, key: Any, value: Any) -> Any:
        with deadline():
            objects = self.objects()
            if f == "txn":
                try:
                    return self.transact(objects, value)
                except Fail as error:
                    # A connection from the time of a rollback refuses sessions as long as it lives.
                    if isinstance(error.__cause__, ConfigurationError):
                        drivers.pop(str(self.primary)).close()
                    raise
            if f in ("read", "contains"):
                with no_effect():
                    found = (objects.find_one({"_id": key}) or {}).get("value")
                if self.node.workload == "register":
                    return found
                return (found or []) if f == "read" else value in (found or [])
            if f == "cas":
                return swap(objects, key, *value)
            operator = {"write": "$set", "add": "$addToSet"}[f]
            objects.update_one({"_id": key}, {operator: {"value": value}, **COUNT}, upsert=True)
            return value

    def transact(self, objects: Collection[Any], steps: list[list[Any]]) -> list[list[Any]]:
        read = ReadConcern(self.node.options.get("txn-read", "snapshot"))
        with objects.database.client.start_session(causal_consistency=False) as session:
            with no_effect():
                session.start_transaction(read, self.write_concern)
                results = [perform(objects, session, *step) for step in steps]
            try:
                # The driver may ask twice, under one number of the transaction.
                session.commit_transaction()
            except PyMongoError as error:
                # MongoDB tells applications to run such a transaction again.
                if error.has_error_label("TransientTransactionError"):
                    raise Fail(str(error)) from error
                raise
        return results


def swap(objects: Collection[Any], key: Any, expected: Any, new: Any) -> list[Any]:
    if expected is None:
        result = objects.update_one({"_id": key}, {"$setOnInsert": {"value": new}}, upsert=True)
        has_written = result.upserted_id is not None
    else:
        change = {"$set": {"value": new}, **COUNT}
        has_written = objects.update_one({"_id": key, "value": expected}, change).matched_count > 0
    # An update that changes nothing is a read without a read concern, so it proves no value.
    if not has_written:
        raise Fail("the value differs")
    return [expected, new]


def perform(
    objects: Collection[Any], session: ClientSession, f: str, key: Any, value: Any
) -> list[Any]:
    """Performs one step of a transaction."""
    try:
        if f == "r":
            value = (objects.find_one({"_id": key}, session=session) or {}).get("value")
        else:
            change = {"$push": {"value": value}}
            objects.update_one({"_id": key}, change, upsert=True, session=session)
    except OperationFailure as error:
        if error.code == WRITE_CONFLICT:
            raise Fail("write conflict") from error
        raise
    return [f, key, value]


if __name__ == "__main__":
    serve(Mongo)
