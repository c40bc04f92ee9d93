//! Test of the end of a client whose operation has an unknown outcome.

use tribunal_history::{ErrorClass, Operation, Outcome, Role, Value};
use tribunal_systems::{Caller, Callers};

use super::service::{drive_with, roles};
use super::*;

/// Number of operations that the other clients perform while the first one waits.
const OVERTAKING: u64 = 100;

/// Clients of which that of process 0 is slow, and does not learn its outcome.
#[derive(Clone, Debug, Default)]
struct Clients {
    operations: watch::Sender<u64>,
    /// Number of operations when the slow client was dropped.
    dropped_at: Arc<Mutex<Option<u64>>>,
}

struct Client {
    all: Clients,
    is_slow: bool,
}

impl Callers for Clients {
    fn caller(&self, process: ProcessId, _: NodeId, _: SocketAddr) -> Box<dyn Caller> {
        Box::new(Client { all: self.clone(), is_slow: process == ProcessId(0) })
    }
}

impl Caller for Client {
    fn invoke<'a>(&'a mut self, _: &'a Operation) -> BoxFuture<'a, Outcome> {
        Box::pin(async {
            if !self.is_slow {
                self.all.operations.send_modify(|count| *count += 1);
                return Outcome::Ok(Value::Nil);
            }
            let mut operations = self.all.operations.subscribe();
            let wanted = *operations.borrow() + OVERTAKING;
            operations.wait_for(|count| *count >= wanted).await.unwrap();
            Outcome::Info(ErrorClass::Timeout)
        })
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        if self.is_slow {
            *self.all.dropped_at.lock().unwrap() = Some(*self.all.operations.borrow());
        }
    }
}

#[tokio::test]
async fn a_client_that_many_operations_overtook_is_dropped() {
    let mut run = run_options();
    run.plan.rate = 2_000;
    let clients = Clients::default();
    let access = Access::Callers(Arc::new(clients.clone()));
    drive_with(run, |_| roles([Some(Role::Leader); 3]), access).await;
    let (dropped_at, all) = (*clients.dropped_at.lock().unwrap(), *clients.operations.borrow());
    assert!(dropped_at.is_some_and(|at| at < all), "dropped after {dropped_at:?} of {all}");
}
