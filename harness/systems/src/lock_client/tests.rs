use tribunal_history::NodeId;
use tribunal_nodes::{
    Answer, CLIENT_PROTOCOL, Hello, Request, RequestBody, Response, decode_frame, encode_frame,
};

use super::*;

/// Client that holds lock 1 with token 5. Its lease ends after one second.
struct Holder(LockClient, Vec<ClientEffect>);

impl Holder {
    fn new() -> Holder {
        let mut holder = Holder(LockClient::default(), Vec::new());
        holder.invoke(0, Function::Acquire);
        holder.handle(0, ClientEvent::Connected);
        let hello = Hello { protocol: CLIENT_PROTOCOL, node: NodeId(1), groups: 1 };
        holder.handle(0, ClientEvent::Frame(encode_frame(&hello).into()));
        holder.answer(Response::Session(1));
        let (state, lease) = (Value::text("granted"), Nanos::from_secs(1));
        let reply = LockReply { state, session: 3, lease, detail: Value::Int(5) };
        holder.answer(Response::Done(Some(reply.to_value())));
        holder
    }

    fn handle(&mut self, millis: u64, event: ClientEvent) -> Option<Outcome> {
        self.1.clear();
        self.0.handle(Nanos::from_millis(millis), event, &mut self.1);
        let ClientEffect::Complete(outcome) = self.1.last()? else { return None };
        Some(outcome.clone())
    }

    fn invoke(&mut self, millis: u64, function: Function) -> Option<Outcome> {
        let operation = Operation::new(function, 1, Value::Nil);
        self.handle(
            millis,
            ClientEvent::Invoke { operation, by: Nanos::from_millis(millis + 1_000) },
        )
    }

    fn request(&self) -> Request {
        let frame = |it: &ClientEffect| {
            if let ClientEffect::Send(it) = it { decode_frame(it) } else { None }
        };
        self.1.iter().find_map(frame).expect("a request")
    }

    fn call(&self) -> Option<LockCall> {
        let RequestBody::Command { operation, .. } = self.request().body else { return None };
        LockCall::of(&operation)
    }

    fn answer(&mut self, response: Response) {
        let answer = Answer { id: self.request().id, response };
        self.handle(0, ClientEvent::Frame(encode_frame(&answer).into()));
    }

    /// Result of a keep-alive that the node never answers.
    fn unanswered_poll(&mut self, millis: u64) -> Option<Outcome> {
        self.invoke(millis, Function::Poll);
        let Some(ClientEffect::WakeAt(at)) = self.1.last() else { panic!("{:?}", self.1) };
        assert_eq!(at.as_millis(), millis + 333);
        self.handle(millis + 334, ClientEvent::Woke)
    }
}

const REFUSED: Option<Outcome> = Some(Outcome::Fail(ErrorClass::Rejected));

#[test]
fn a_write_adds_one_to_the_read_even_after_a_long_sleep() {
    let mut holder = Holder::new();
    assert_eq!(holder.invoke(10, Function::Write), REFUSED, "nothing was read");
    holder.invoke(20, Function::Read);
    holder.answer(Response::Done(Some(Value::Int(41))));
    holder.invoke(9_000, Function::Write);
    assert_eq!(holder.call(), Some(LockCall::Write { token: 5, value: 42 }));
}

#[test]
fn a_silent_service_leads_to_jeopardy_and_then_to_expiry() {
    let mut holder = Holder::new();
    for (millis, state) in [(100, "unanswered"), (700, "jeopardy"), (4_700, "expired")] {
        assert_eq!(holder.unanswered_poll(millis), Some(Outcome::Ok(Value::text(state))));
    }
    assert_eq!(holder.invoke(5_100, Function::Read), REFUSED, "its locks are gone");
    holder.invoke(5_200, Function::Acquire);
    assert_eq!(holder.call(), Some(LockCall::Acquire { session: 0, is_shared: false }));
}
