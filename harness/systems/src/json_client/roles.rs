//! Roles of nodes, as the client program reports them.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::{Instant, timeout_at};
use tribunal_cluster::{BoxFuture, LogCapture, RoleSource};
use tribunal_history::Role;

use super::ClientProgram;
use super::child::{Child, Exchange};
use super::message::{Answer, AnswerKind, Request};

/// Time limit that the program gets for an answer. The cluster waits for a second.
const ANSWER_TIMEOUT_MS: u64 = 900;

/// Age of a question up to which its late answer serves the next caller.
const ANSWER_AGE_MAX: Duration = Duration::from_secs(2);

/// Time after which a child that does not answer is replaced.
const SILENCE_MAX: Duration = Duration::from_secs(30);

/// Delay before a start after two failures in a row. It doubles with each further one.
const RESTART_DELAY_MIN: Duration = Duration::from_secs(1);
const RESTART_DELAY_MAX: Duration = Duration::from_secs(30);

/// Client for the role of one node. Each node has one, so that a slow node delays no other answer.
struct RoleClient {
    child: Option<Child>,
    /// Time of the latest question.
    asked: Instant,
    /// Earliest time of the next start.
    start_at: Instant,
    restart_delay: Duration,
}

/// Source that asks the client program for the role of a node. The caller sets the time limit.
pub(crate) fn role_source(program: ClientProgram) -> RoleSource {
    let shared = Arc::new((program, Mutex::new(BTreeMap::new())));
    RoleSource(Arc::new(move |endpoint| -> BoxFuture<'static, Option<(Role, u64)>> {
        let shared = Arc::clone(&shared);
        Box::pin(async move {
            let (program, clients) = &*shared;
            let unstarted = Arc::new(Mutex::new(RoleClient::new()));
            let client = Arc::clone(clients.lock().await.entry(endpoint).or_insert(unstarted));
            client.lock().await.role(program, endpoint).await
        })
    }))
}

impl RoleClient {
    fn new() -> RoleClient {
        let now = Instant::now();
        RoleClient { child: None, asked: now, start_at: now, restart_delay: Duration::ZERO }
    }

    /// Cancel safe: the child stays, and the next call reads its late answer.
    async fn role(&mut self, program: &ClientProgram, endpoint: SocketAddr) -> Option<(Role, u64)> {
        if self.child.is_none() {
            if Instant::now() < self.start_at {
                return None;
            }
            self.child =
                Child::start(program, None, Some(endpoint), LogCapture::without_file()).ok();
        }
        let Some(answer) = self.answer(program, endpoint).await else {
            (self.child, self.start_at) = (None, Instant::now() + self.restart_delay);
            self.restart_delay =
                (self.restart_delay * 2).clamp(RESTART_DELAY_MIN, RESTART_DELAY_MAX);
            return None;
        };
        self.restart_delay = Duration::ZERO;
        (answer.kind == AnswerKind::Ok).then_some((answer.role?, answer.term))
    }

    /// Recent answer of the child; `None` if the child must be replaced.
    async fn answer(&mut self, program: &ClientProgram, endpoint: SocketAddr) -> Option<Answer> {
        let child = self.child.as_mut().filter(|child| child.exchange() != Exchange::Sending)?;
        if child.exchange() == Exchange::Asked {
            let late = timeout_at(self.asked + SILENCE_MAX, child.answer()).await.ok()?.ok()?;
            if late.kind == AnswerKind::Ok && self.asked.elapsed() <= ANSWER_AGE_MAX {
                return Some(late);
            }
        }
        self.asked = Instant::now();
        let options = program.options();
        let question =
            child.ask(|id| Request::Role { id, endpoint, timeout_ms: ANSWER_TIMEOUT_MS, options });
        timeout_at(self.asked + SILENCE_MAX, question).await.ok()?.ok()
    }
}

#[cfg(test)]
mod tests {
    use tribunal_history::Nanos;

    use super::*;

    const NODE: SocketAddr =
        SocketAddr::new(std::net::IpAddr::V4(std::net::Ipv4Addr::LOCALHOST), 0);

    /// Answers each question with its number as the term.
    const COUNTING: &str = r#"while read -r line; do n=$((n+1))
        echo '{"id":'$n',"type":"ok","role":"leader","term":'$n'}'; done"#;

    fn program(script: &str) -> ClientProgram {
        ClientProgram {
            program: "sh".into(),
            args: vec!["-c".into(), script.into()],
            env: Vec::new(),
            folder: ".".into(),
            workload: String::new(),
            options: Vec::new(),
            clients: 1,
            operation_timeout: Nanos::ZERO,
            has_setup: false,
            has_own_object: false,
            secrets: Vec::new(),
        }
    }

    #[tokio::test]
    async fn questions_at_the_same_time_share_one_program() {
        let RoleSource(ask) = role_source(program(COUNTING));
        let answers = tokio::join!(ask(NODE), ask(NODE));
        assert_eq!(answers, (Some((Role::Leader, 1)), Some((Role::Leader, 2))));
    }

    #[tokio::test]
    async fn a_late_answer_counts_only_while_it_is_recent() {
        use futures_util::FutureExt;
        let (mut client, program) = (RoleClient::new(), program(COUNTING));
        assert_eq!(client.role(&program, NODE).await, Some((Role::Leader, 1)));
        for (age, term) in [(Duration::ZERO, 2), (ANSWER_AGE_MAX * 2, 4)] {
            // The runtime has no turn in which it could notice the answer.
            assert_eq!(client.role(&program, NODE).now_or_never(), None);
            client.asked = Instant::now() - age;
            assert_eq!(client.role(&program, NODE).await, Some((Role::Leader, term)));
        }
    }

    #[tokio::test]
    async fn a_program_that_keeps_ending_is_started_ever_later() {
        let mut client = RoleClient::new();
        for seconds in [1, 2, 4, 8, 16, 30, 30] {
            client.start_at = Instant::now();
            assert_eq!(client.role(&program("exit 1"), NODE).await, None);
            assert_eq!(client.restart_delay.as_secs(), seconds);
        }
        assert_eq!(client.role(&program(COUNTING), NODE).await, None);
        client.start_at = Instant::now();
        assert_eq!(client.role(&program(COUNTING), NODE).await, Some((Role::Leader, 1)));
    }
}
