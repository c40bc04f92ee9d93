use tribunal_history::Value;

use super::*;

/// Lock table with the position of its last command.
struct Table(LockTable, u64);

impl Table {
    fn new(tokens: CheckedTokens) -> Table {
        let locks = LockConfig { tokens, ..LockConfig::DEFAULT };
        Table(LockTable::new(&Config { locks, ..Config::new(Vec::new()) }), 0)
    }

    fn call(&mut self, call: LockCall) -> Value {
        self.1 += 1;
        self.0.apply(self.1, &call.on(Value::Int(1))).unwrap().unwrap()
    }

    /// Session, and the token if the lock is granted.
    fn acquire(&mut self, session: u64, is_shared: bool) -> (u64, Option<i64>) {
        let reply = LockReply::of(&self.call(LockCall::Acquire { session, is_shared })).unwrap();
        (reply.session, if let Value::Int(token) = reply.detail { Some(token) } else { None })
    }

    fn events(&mut self, session: u64) -> String {
        LockReply::of(&self.call(LockCall::KeepAlive { session })).unwrap().detail.to_string()
    }

    fn expire(&mut self, id: u64, version: u64) {
        self.1 += 1;
        self.0.expire(self.1, (id, version));
    }
}

#[test]
fn waiters_get_the_lock_in_order_with_growing_tokens() {
    let mut table = Table::new(CheckedTokens::All);
    let asked = [true, true, false, true].map(|is_shared| table.acquire(0, is_shared));
    assert_eq!(asked, [(1, Some(1)), (2, Some(1)), (3, None), (4, None)], "4 must not overtake 3");
    table.call(LockCall::Release { session: 1 });
    assert_eq!(table.acquire(3, false), (3, None));
    table.call(LockCall::Release { session: 2 });
    assert_eq!([table.acquire(3, false), table.acquire(4, true)], [(3, Some(7)), (4, None)]);
}

#[test]
fn keep_alives_report_held_and_wanted_locks() {
    let mut table = Table::new(CheckedTokens::All);
    table.acquire(0, false);
    assert_eq!(table.events(1), r#"[["held" 1]]"#);
    let (waiter, _) = table.acquire(0, false);
    assert_eq!([table.events(1), table.events(waiter)], [r#"[["held" 1] ["wanted" 1]]"#, "[]"]);
}

#[test]
fn an_expiry_ends_only_the_version_that_it_names() {
    let mut table = Table::new(CheckedTokens::All);
    table.acquire(0, false);
    table.events(1);
    table.expire(1, 1);
    assert_eq!(table.acquire(1, false), (1, Some(1)), "the session was renewed meanwhile");
    table.expire(1, 4);
    assert_eq!(table.call(LockCall::KeepAlive { session: 1 }), LockReply::expired());
}

#[test]
fn a_lock_stays_closed_for_the_delay_after_an_expiry() {
    let mut table = Table::new(CheckedTokens::All);
    table.acquire(0, false);
    table.expire(1, 1);
    let delay = table.0.leases()[0];
    assert_eq!((delay.lasts, table.acquire(0, false)), (LockConfig::DEFAULT.delay, (3, None)));
    table.expire(delay.id, delay.version);
    assert_eq!(table.acquire(3, false), (3, Some(4)));
    table.call(LockCall::Release { session: 1 });
    assert_eq!(table.acquire(0, false).1, None, "a late release frees nothing");
}

#[test]
fn only_tokens_on_reads_stop_a_write_after_the_next_read() {
    let late_write = |tokens| {
        let mut table = Table::new(tokens);
        table.call(LockCall::Read { token: 2 });
        let between = table.call(LockCall::Write { token: 1, value: 1 });
        table.call(LockCall::Write { token: 2, value: 1 });
        [between, table.call(LockCall::Write { token: 1, value: 1 })].map(|it| it == Value::Int(1))
    };
    let all = [CheckedTokens::All, CheckedTokens::Writes, CheckedTokens::None];
    assert_eq!(all.map(late_write), [[false, false], [true, false], [true, true]]);
}
