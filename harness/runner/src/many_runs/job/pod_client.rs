//! Calls from the user's machine to a Job and its pod.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use serde_json::Value;
use tokio::runtime::Runtime;
use tribunal_cluster::ClusterError;
use tribunal_history::Status;
use tribunal_remote::kubernetes::Kubectl;
use tribunal_reports::clean;

use super::pod::{ABANDON_TIMEOUT, AT_END, MORE, RELEASED};
use super::sleep;
use crate::failure::Failure;
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::context::Context;
use crate::one_run::environment;

/// Longest wait for a machine and the image.
const START_TIMEOUT: Duration = Duration::from_secs(300);
/// Longest wait for the Job to create its pod.
const CREATE_TIMEOUT: Duration = Duration::from_secs(20);
const RETRY_DELAY: Duration = Duration::from_millis(500);
/// The run takes the first two interrupts.
const INTERRUPTS_MAX: u32 = 3;

/// Job with one pod.
pub(super) struct PodClient {
    pub(super) job: String,
    /// Name of the pod, once it runs.
    pod: Option<String>,
    kubectl: Kubectl,
    runtime: Runtime,
    interrupts: InterruptCounter,
}

fn refused(error: ClusterError) -> Failure {
    match error {
        ClusterError::Environment { what, remedy } => {
            Failure::new(Status::Environment, what, remedy)
        }
        other => Failure::new(Status::Harness, other.to_string(), ""),
    }
}

impl PodClient {
    /// Names a new Job, if the namespace allows faults.
    pub(super) fn new(context: &Context, kubectl: Kubectl) -> Result<PodClient, Failure> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|_| environment::no_threads(1))?;
        runtime.block_on(kubectl.require_label()).map_err(refused)?;
        let job = format!("tribunal-job-{:012x}", environment::random_bits()? >> 16);
        Ok(PodClient { job, pod: None, kubectl, runtime, interrupts: context.count_interrupts()? })
    }

    /// Number of the user's interrupts so far.
    pub(super) fn interrupts(&self) -> u32 {
        self.interrupts.interrupts().load(Ordering::Relaxed)
    }

    /// Fails if the user has interrupted `count` times.
    pub(super) fn stop_after(&self, count: u32) -> Result<(), Failure> {
        if self.interrupts() < count {
            return Ok(());
        }
        Err(Failure::new(Status::Interrupted, "interrupted; the Job has no result", ""))
    }

    fn call(&self, args: &[&str], input: &[u8]) -> Result<Vec<u8>, Failure> {
        self.runtime.block_on(self.kubectl.call(args, input)).map_err(refused)
    }

    /// The pod as Kubernetes describes it; `Null` if there is none.
    fn described(&self) -> Result<Value, Failure> {
        let selector = format!("--selector=job-name={}", self.job);
        let pods = self.call(&["get", "pods", &selector, "--output=json"], &[])?;
        Ok(serde_json::from_slice::<Value>(&pods).unwrap_or_default()["items"][0].clone())
    }

    /// Creates the Job.
    pub(super) fn create(&self, manifest: &str) -> Result<(), Failure> {
        self.call(&["create", "--filename=-"], manifest.as_bytes()).map(drop)
    }

    /// Waits until the pod runs.
    pub(super) fn await_pod(&mut self) -> Result<(), Failure> {
        let since = Instant::now();
        let (reason, help) = loop {
            self.stop_after(1)?;
            let pod = self.described()?;
            if state(&pod)["running"].is_object() {
                self.pod = pod["metadata"]["name"].as_str().map(str::to_owned);
                return Ok(());
            }
            if pod.is_null() && since.elapsed() > CREATE_TIMEOUT {
                let help = "it needs the ServiceAccount in `tribunal help kubernetes`; \
                            `kubectl get events` has the reason";
                break ("Kubernetes created no pod".to_owned(), help);
            }
            let waits_for = state(&pod)["waiting"]["reason"].as_str().unwrap_or_default();
            let is_stuck = ["Err", "BackOff", "Invalid"].iter().any(|it| waits_for.contains(it));
            if is_stuck || has_ended(&pod) || since.elapsed() > START_TIMEOUT {
                break (trouble(&pod), "it needs room, and an image with this version of tribunal");
            }
            sleep(RETRY_DELAY);
        };
        Err(Failure::new(Status::Environment, format!("the Job did not start: {reason}"), help))
    }

    fn exec_once(&self, words: &[&str], input: &[u8]) -> Result<Vec<u8>, Failure> {
        let pod = self.pod.as_deref().unwrap_or_default();
        let stdin = if input.is_empty() { "--stdin=false" } else { "--stdin" };
        let exec = ["exec", stdin, "--container=tribunal", pod, "--", "tribunal", "job"];
        self.call(&[&exec, words].concat(), input)
    }

    /// Repeats a call for as long as the pod waits for it.
    fn exec(&self, words: &[&str], input: &[u8]) -> Result<Vec<u8>, Failure> {
        let since = Instant::now();
        loop {
            self.stop_after(INTERRUPTS_MAX)?;
            let failure = match self.exec_once(words, input) {
                Err(failure) if !failure.message.contains("forbidden") => failure,
                result => return result,
            };
            let reason = match self.described() {
                Ok(pod) if pod.is_null() => "its pod was removed".to_owned(),
                Ok(pod) if has_ended(&pod) => trouble(&pod),
                _ if since.elapsed() > ABANDON_TIMEOUT => failure.message,
                _ => {
                    sleep(RETRY_DELAY);
                    continue;
                }
            };
            let message = format!("the Job was lost with its store: {reason}");
            return Err(Failure::new(Status::Harness, message, "its faults end by themselves"));
        }
    }

    /// Writes at most one chunk into a file of the pod.
    pub(super) fn put(&self, file: &str, offset: usize, bytes: &[u8]) -> Result<(), Failure> {
        self.exec(&["put", file, &offset.to_string(), &bytes.len().to_string()], bytes).map(drop)
    }

    /// Next bytes of a file, possibly none. `None` if the run has ended and the file has no more.
    pub(super) fn get(&self, file: &str, offset: usize) -> Result<Option<Vec<u8>>, Failure> {
        match self.exec(&["get", file, &offset.to_string()], &[])?.as_slice() {
            [AT_END] => Ok(None),
            [MORE, bytes @ ..] => Ok(Some(bytes.to_vec())),
            // A connection that breaks can look like a call without output.
            [] => Ok(Some(Vec::new())),
            _ => Err(Failure::new(
                Status::Environment,
                "the Job gave an unknown answer",
                "its image needs this version of tribunal",
            )),
        }
    }

    /// Removes the Job.
    pub(super) fn remove(&self) -> Result<(), Failure> {
        if self.pod.is_some() {
            // Without it, the pod only ends later.
            let _ = self.exec_once(&["put", RELEASED, "0", "0"], &[]);
        }
        self.call(&["delete", "job", &self.job, "--ignore-not-found", "--wait=false"], &[])
            .map(drop)
    }
}

/// State of our container. Admission may have added others.
fn state(pod: &Value) -> &Value {
    let mut all = pod["status"]["containerStatuses"].as_array().into_iter().flatten();
    all.find(|it| it["name"] == "tribunal").map_or(&Value::Null, |it| &it["state"])
}

fn has_ended(pod: &Value) -> bool {
    pod["status"]["phase"] == "Failed" || state(pod)["terminated"].is_object()
}

/// Why a pod does not run, in the words of Kubernetes.
fn trouble(pod: &Value) -> String {
    let (status, state) = (&pod["status"], state(pod));
    for part in [status, &state["terminated"], &state["waiting"], &status["conditions"][0]] {
        if let Some(reason) = part["reason"].as_str() {
            let message = part["message"].as_str().unwrap_or("no details");
            return clean(&format!("{reason}: {message}"), 600);
        }
    }
    "Kubernetes gives no reason".into()
}
