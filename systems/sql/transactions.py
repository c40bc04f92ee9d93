"""Part of a client that is the same for all SQL databases: the workloads, and their outcomes.

A transaction sends BEGIN, one statement for each step, and COMMIT, and waits for each answer. Only
COMMIT can make it take effect, so everything that goes wrong earlier is a `fail`.
"""

from abc import ABC, abstractmethod
from typing import Any, NoReturn

from tribunal_client import Client, Fail, Node, Tcp, no_effect

ACCOUNTS = range(5)
OPENING_BALANCE = 100

TABLES = (
    "registers (id bigint primary key, val bigint not null)",
    # Each element follows a comma.
    "lists (id bigint primary key, val text not null)",
    "accounts (id bigint primary key, val bigint not null)",
)
LEVELS = ("read-uncommitted", "read-committed", "repeatable-read", "serializable")


class ServerError(Exception):
    """The server answered with an error."""

    def __init__(self, text: str, is_abort: bool) -> None:
        """`is_abort` says that a COMMIT with this answer has certainly not committed."""
        super().__init__(text)
        self.is_abort = is_abort


class Overdraft(Exception):
    """A transfer would make a balance negative."""


class Connection(Tcp, Client, ABC):
    """Connection to one server. A subclass speaks the protocol and the dialect of a database."""

    # End of an INSERT that changes the row if it exists. `val = ` and the new value follow.
    ON_CONFLICT: str

    def __init__(self, node: Node) -> None:
        super().__init__(node)
        self.workload = node.workload
        self.start_session(node.options)

    @abstractmethod
    def start_session(self, options: dict[str, str]) -> None:
        """Logs in, and sets the isolation level of all transactions."""

    @abstractmethod
    def query(self, statement: str) -> str | None:
        """Executes a statement that returns at most one column, and joins its rows by line feeds.

        Raises `ServerError` or `OSError`.
        """

    def setup(self) -> None:
        for table in TABLES:
            self.query(f"create table if not exists {table}")
        rows = ", ".join(f"({account}, {OPENING_BALANCE})" for account in ACCOUNTS)
        self.query(f"insert into accounts values {rows} {self.ON_CONFLICT} id = accounts.id")

    def invoke(self, f: str, key: Any, value: Any) -> Any:
        """Performs an operation as one transaction."""
        with no_effect():
            try:
                self.query("begin")
                result = perform(self, self.workload, f, value)
            except (Overdraft, ServerError) as error:
                self.abort(str(error))
        try:
            self.query("commit")
        except ServerError as error:
            if not error.is_abort:
                raise
            self.abort(f"commit: {error}")
        return result

    def abort(self, reason: str) -> NoReturn:
        """Ends the transaction or else the connection, because in MariaDB the next BEGIN commits."""
        with no_effect():
            self.query("rollback")
        raise Fail(reason)


def isolation_level(options: dict[str, str]) -> str:
    """Value of the option `isolation`, as SQL writes it."""
    level = options["isolation"]
    if level not in LEVELS:
        raise ValueError(f"there is no isolation level '{level}'; give one of {', '.join(LEVELS)}")
    return level.replace("-", " ")


def condition(predicate: Any) -> str:
    """A predicate of the step `rp`, as SQL."""
    match predicate:
        case ["keys", int(low), int(high)]:
            return f"id >= {low} and id < {high}"
        case ["mod", int(divisor), int(rest)]:
            return f"val % {divisor} = {rest}"
        case ["and", *parts]:
            return " and ".join(map(condition, parts))
    raise ValueError(f"the predicate {predicate} is not supported")


def step(connection: Connection, has_lists: bool, kind: str, key: Any, value: Any) -> Any:
    """Performs one step of a `txn`, and returns its value."""
    if kind == "rp":
        where = condition(key)
        rows = connection.query(f"select concat(id, ' ', val) from registers where {where}")
        return sorted([int(it) for it in row.split()] for row in (rows or "").splitlines())
    if kind == "insert":
        connection.query(f"insert into registers values ({key}, {value})")
        return value
    if kind == "delete":
        deleted = connection.query(f"delete from registers where id = {key} returning val")
        return None if deleted is None else int(deleted)
    if kind == "r":
        table = "lists" if has_lists else "registers"
        found = connection.query(f"select val from {table} where id = {key}")
        if found is None:
            return None
        return [int(element) for element in found.split(",")[1:]] if has_lists else int(found)
    if kind == "append":
        row, new = f"lists values ({key}, ',{value}')", f"concat(lists.val, ',{value}')"
    else:
        row, new = f"registers values ({key}, {value})", value
    connection.query(f"insert into {row} {connection.ON_CONFLICT} val = {new}")
    return value


def balance(connection: Connection, account: int) -> int:
    found = connection.query(f"select val from accounts where id = {account}")
    if found is None:
        # A node that applies changes late may not have the accounts yet.
        raise ServerError(f"account {account} is missing", is_abort=True)
    return int(found)


def transfer(connection: Connection, source: int, target: int, amount: int) -> None:
    """Computes the new balances in the client, so that only isolation keeps the total."""
    balances = {account: balance(connection, account) for account in (source, target)}
    if balances[source] < amount:
        raise Overdraft(f"account {source} has only {balances[source]}")
    balances[source] -= amount
    balances[target] += amount
    for account, new in balances.items():
        connection.query(f"update accounts set val = {new} where id = {account}")


def perform(connection: Connection, workload: str, function: str, value: Any) -> Any:
    """Executes the statements of an operation between BEGIN and COMMIT, and returns its result."""
    if function == "txn":
        has_lists = workload == "list-append"
        return [[kind, key, step(connection, has_lists, kind, key, it)] for kind, key, it in value]
    if function == "transfer":
        fields = dict(value)
        transfer(connection, fields["from"], fields["to"], fields["amount"])
        return value
    return [[account, balance(connection, account)] for account in ACCOUNTS]
