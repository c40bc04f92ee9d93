//! Simulated client of a caller's nodes. They have no sessions, so it sends each operation once.

use tribunal_history::{ErrorClass, Nanos, Operation, Outcome};
use tribunal_nodes::{Answer, Hello, Request, RequestBody, Response, decode_frame, encode_frame};
use tribunal_systems::{Client, ClientEffect, ClientEvent};

/// Client of one process.
#[derive(Default)]
pub(super) struct NodeClient {
    /// Whether the node has sent its hello on the current connection.
    is_greeted: bool,
    /// Operation that waits for the hello.
    unsent: Option<Operation>,
    /// Whether an operation waits for its answer.
    is_waiting: bool,
}

/// Response that carries an outcome to a [`NodeClient`].
pub(super) fn response(outcome: Outcome) -> Response {
    match outcome {
        Outcome::Ok(value) => Response::Done(Some(value)),
        Outcome::Fail(class) => Response::Internal(encode_frame(&(true, class))),
        Outcome::Info(class) => Response::Internal(encode_frame(&(false, class))),
    }
}

/// Outcome in the frame of an answer; `None` if the frame is damaged.
fn outcome(frame: &[u8]) -> Option<Outcome> {
    match decode_frame::<Answer>(frame)?.response {
        Response::Done(value) => value.map(Outcome::Ok),
        Response::Internal(error) => {
            let (is_certain, class) = decode_frame(&error)?;
            Some(if is_certain { Outcome::Fail(class) } else { Outcome::Info(class) })
        }
        // The answer was too large for a frame.
        _ => Some(Outcome::Info(ErrorClass::Protocol)),
    }
}

impl NodeClient {
    fn send(&mut self, out: &mut Vec<ClientEffect>) {
        let Some(operation) = self.unsent.take() else { return };
        let body = RequestBody::Command { session: 0, sequence: 0, operation };
        out.push(ClientEffect::Send(encode_frame(&Request { id: 0, group: 0, body }).into()));
        self.is_waiting = true;
    }

    /// Ends the connection, and the operation in progress.
    fn give_up(&mut self, class: ErrorClass, out: &mut Vec<ClientEffect>) {
        let NodeClient { unsent, is_waiting, .. } = std::mem::take(self);
        out.push(ClientEffect::Close);
        let outcome = unsent.map(|_| Outcome::Fail(class));
        out.extend(
            outcome.or(is_waiting.then_some(Outcome::Info(class))).map(ClientEffect::Complete),
        );
    }
}

impl Client for NodeClient {
    fn handle(&mut self, now: Nanos, event: ClientEvent, out: &mut Vec<ClientEffect>) {
        match event {
            ClientEvent::Invoke { operation, by } => {
                self.unsent = Some(operation);
                if self.is_greeted {
                    return self.send(out);
                }
                // Give up before the deadline, at which even an unsent operation ends as `info`.
                let half = Nanos(by.since(now).0 / 2);
                out.extend([ClientEffect::Connect, ClientEffect::WakeAt(now + half)]);
            }
            ClientEvent::Frame(frame) if self.is_greeted => match outcome(&frame) {
                Some(outcome) => {
                    self.is_waiting = false;
                    out.push(ClientEffect::Complete(outcome));
                }
                None => self.give_up(ErrorClass::Protocol, out),
            },
            ClientEvent::Frame(frame) if decode_frame::<Hello>(&frame).is_some() => {
                self.is_greeted = true;
                self.send(out);
            }
            ClientEvent::Frame(_) => self.give_up(ErrorClass::Protocol, out),
            ClientEvent::ConnectFailed => self.give_up(ErrorClass::ConnectionRefused, out),
            ClientEvent::Closed => self.give_up(ErrorClass::ConnectionLost, out),
            ClientEvent::Woke if self.unsent.is_some() => self.give_up(ErrorClass::NoHello, out),
            ClientEvent::Woke | ClientEvent::Connected => {}
        }
    }
}
