//! The controller's end of one agent's network service.

use std::time::Duration;

use serde::de::DeserializeOwned;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tribunal_cluster::BoxFuture;

use super::question::Question;
use crate::Session;
use crate::protocol::{Service, receive, send};

/// Time limit for an answer. It exceeds the lease, whose end gives a better reason.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);
/// Time limit for a session to give the reason of its end.
const REASON_TIMEOUT: Duration = Duration::from_secs(1);
const WAITING_MAX: usize = 128;

type Answer = Result<String, String>;

/// Stream of questions to one agent. When it is dropped, the agent heals.
pub(super) struct Line {
    pub(super) session: Session,
    questions: mpsc::Sender<(Question, oneshot::Sender<Answer>)>,
    task: JoinHandle<()>,
}

impl Line {
    pub(super) fn new(session: Session) -> Line {
        let (questions, mut asked) = mpsc::channel::<(_, oneshot::Sender<Answer>)>(WAITING_MAX);
        let mut stream = session.open(&Service::Network);
        // The task keeps questions and answers in step, also if a caller stops waiting.
        let task = tokio::spawn(async move {
            while let Some((question, caller)) = asked.recv().await
                && send(&mut stream, &question).await.is_ok()
                && let Ok(answer) = receive(&mut stream).await
            {
                let _ = caller.send(answer);
            }
        });
        Line { session, questions, task }
    }

    /// Sends a question at once, after all earlier ones. The future gives its answer.
    pub(super) fn ask<T: DeserializeOwned>(
        &self,
        question: Question,
    ) -> BoxFuture<'static, Result<T, String>> {
        let answer = self.exchange(question);
        Box::pin(async {
            serde_json::from_slice(answer.await?.as_bytes()).map_err(|it| it.to_string())
        })
    }

    pub(super) fn has_ended(&self) -> bool {
        self.questions.is_closed()
    }

    fn exchange(&self, question: Question) -> BoxFuture<'static, Answer> {
        let ((caller, answer), session) = (oneshot::channel(), self.session.clone());
        let _ = self.questions.try_send((question, caller));
        Box::pin(async move {
            if let Ok(Ok(answer)) = timeout(ANSWER_TIMEOUT, answer).await {
                return answer;
            }
            let reason = timeout(REASON_TIMEOUT, session.ended()).await.ok().and_then(Result::err);
            Err(reason.unwrap_or_else(|| "the agent does not answer".into()))
        })
    }
}

impl Drop for Line {
    fn drop(&mut self) {
        self.task.abort();
    }
}
