//! `tribunal run --cluster kubernetes` in a Job, from the user's machine.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Instant;

use tribunal_history::Status;
use tribunal_remote::kubernetes::Kubectl;
use tribunal_systems::is_folder;

use super::carried::{packed, real, with_neighbours};
use super::pod::{CHUNK_BYTES, FILES, INPUT, INTERRUPTS, PROGRESS, RESULT, START, STORE};
use super::pod_client::PodClient;
use super::template::{arguments, filled, list, secrets, yaml};
use super::{deadline_seconds, failed, import};
use crate::failure::{Failure, usage};
use crate::one_run::context::Context;
use crate::one_run::environment::require_room;
use crate::one_run::settings::{BatchSettings, Settings};

/// Working folder of the pod, as in `job.yaml`.
const POD_FOLDER: &str = "/tribunal-job";
const FILE_BYTES_MAX: u64 = 256_000_000;
/// Seconds after the deadline at which we give up, should the cluster not have ended the pod.
const OVERTIME_SECONDS: u64 = 300;

/// Settings of the Job around a run.
#[derive(Debug)]
pub struct RunJob<'a> {
    /// Image with `tribunal` and `kubectl`; `None` for that of the agents.
    pub image: Option<&'a str>,
    /// Name of the ServiceAccount.
    pub account: &'a str,
    /// Time after which Kubernetes ends the Job.
    pub deadline: &'a str,
    /// Further folders for the pod.
    pub with: &'a [PathBuf],
    /// Secrets whose keys become variables.
    pub secrets: &'a [String],
    /// Flags of the run that are no settings.
    pub flags: &'a [String],
}

/// Performs a run or batch in a Job, adds its runs to the store, and removes the Job. Returns the
/// run's status and standard output.
///
/// # Errors
/// If a guard refuses, the Job does not start, or its store cannot be fetched.
pub fn run_job(
    context: &Context,
    mut settings: Settings,
    job: &RunJob<'_>,
) -> Result<(Status, String), Failure> {
    let sites = settings.sites.clone();
    let kubectl = Kubectl::new(sites.context.as_deref(), sites.namespace.as_deref());
    let kubectl = kubectl.map_err(|reason| usage(reason, "see `tribunal help kubernetes`"))?;
    let Some(image) = job.image.or(sites.agent_image.as_deref()) else {
        return Err(usage(
            "the Job needs an image with tribunal and kubectl",
            "give --agent-image",
        ));
    };
    let seconds = deadline_seconds(job.deadline)?;
    let (folders, input) = carry(context, &mut settings, job.with)?;
    let mut client = PodClient::new(context, kubectl)?;
    fs::create_dir_all(&context.store).map_err(|error| failed(&context.store, &error))?;
    let store = real(&context.store)?.display().to_string();
    let first = ["run".into(), "--no-project".into(), format!("--store={store}")];
    let known = context.known.carrying_flag();
    // A project file may have keys for other runs, which would be refused as flags.
    settings.open = false;
    if settings.batch.runs.is_none() {
        settings.batch = BatchSettings::default();
    }
    (settings.batch.jobs, settings.batch.shrink) = (None, false);
    let ssh = &mut settings.sites;
    (ssh.hosts, ssh.hosts_file, ssh.ssh_config, ssh.agent) = (None, None, None, None);
    let values = [
        ("name", client.job.clone()),
        ("deadline", seconds.to_string()),
        ("account", yaml(job.account)),
        ("image", yaml(image)),
        ("secrets", secrets(job.secrets)),
        (
            "arguments",
            arguments(&[&first, job.flags, known.as_slice(), &settings.into_flags()].concat()),
        ),
        ("mounts", mounts(&store, folders)),
    ];
    // Made first, so that no run is lost to a store that cannot be written.
    let inbox = context.store.join(&client.job);
    fs::create_dir(&inbox).map_err(|error| failed(&inbox, &error))?;
    let fetched = client.create(&filled(include_str!("job.yaml"), &values)).and_then(|()| {
        context.say(format!("job {} starts", client.job));
        let fetched = client.await_pod().and_then(|()| {
            let transfer = Transfer { client: &client, since: Instant::now(), seconds };
            transfer.upload(&input)?;
            transfer.follow(context)?;
            transfer.download(&inbox)
        });
        if let Err(failure) = client.remove() {
            context.say(format!("warning: the Job will end by itself: {}", failure.message));
        }
        fetched
    });
    fetched.inspect_err(|_| drop(fs::remove_dir_all(&inbox)))?;
    import::result(context, &inbox)
}

/// Folders that the run needs, and the archive of its files. The settings get the pod's paths.
fn carry(
    context: &Context,
    settings: &mut Settings,
    with: &[PathBuf],
) -> Result<(Vec<String>, Vec<u8>), Failure> {
    let mut paths = with.to_vec();
    if let Some(system) = settings.system.as_mut().filter(|it| is_folder(it)) {
        // Nothing leaves this machine unless it is the folder of a system.
        real(&Path::new(system).join("system.toml"))?;
        *system = real(system.as_ref())?.display().to_string();
        paths.push(system.as_str().into());
    }
    let mut paths = with_neighbours(&paths)?;
    let mut folders = Vec::new();
    for path in &paths {
        let folder = path.parent().filter(|_| path.is_file()).unwrap_or(path).display().to_string();
        if !folders.contains(&folder) {
            folders.push(folder);
        }
    }
    if let Some(schedule) = &mut settings.schedule {
        let path = real(schedule)?;
        *schedule = format!("{POD_FOLDER}/{FILES}{}", path.display()).into();
        paths.push(path);
    }
    let limit = (FILE_BYTES_MAX, "move large programs from the folder into the image");
    Ok((folders, packed("/".as_ref(), &paths, &context.store, limit)?))
}

/// The pod has the store and the folders under their paths on this machine, so the paths in its
/// output and in its plans are right here too.
fn mounts(store: &str, mut paths: Vec<String>) -> String {
    paths.extend([POD_FOLDER.into(), store.into()]);
    list(&paths, &|path| {
        let part = match path {
            POD_FOLDER => String::new(),
            _ if path == store => STORE.into(),
            _ => format!("{FILES}{path}"),
        };
        format!("{{ name: job, mountPath: {}, subPath: {} }}", yaml(path), yaml(&part))
    })
}

/// Exchange with a running pod, which has `seconds` from `since` on.
struct Transfer<'a> {
    client: &'a PodClient,
    since: Instant,
    seconds: u64,
}

impl Transfer<'_> {
    fn upload(&self, input: &[u8]) -> Result<(), Failure> {
        for (number, chunk) in input.chunks(CHUNK_BYTES).enumerate() {
            self.client.put(INPUT, number * CHUNK_BYTES, chunk)?;
            self.client.stop_after(1)?;
        }
        self.client.put(START, 0, &[])
    }

    /// Passes each chunk of a file to `take`, until the run and the file have ended.
    fn read(
        &self,
        file: &str,
        take: &mut dyn FnMut(&[u8]) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let mut offset = 0;
        while let Some(bytes) = self.client.get(file, offset)? {
            if self.since.elapsed().as_secs() > self.seconds + OVERTIME_SECONDS {
                let message = "the Job did not end at its deadline";
                return Err(Failure::new(Status::Harness, message, "give a longer --deadline"));
            }
            offset += bytes.len();
            take(&bytes)?;
        }
        Ok(())
    }

    /// Shows the progress of the run, and passes interrupts to it.
    fn follow(&self, context: &Context) -> Result<(), Failure> {
        let (mut line, mut passed) = (Vec::new(), 0);
        self.read(PROGRESS, &mut |bytes| {
            for part in bytes.split_inclusive(|byte| *byte == b'\n') {
                line.extend_from_slice(part);
                if line.ends_with(b"\n") || line.len() > CHUNK_BYTES {
                    context.say(String::from_utf8_lossy(&line).trim_end());
                    line.clear();
                }
            }
            while passed < self.client.interrupts() as usize {
                self.client.put(INTERRUPTS, passed, b"!")?;
                passed += 1;
            }
            Ok(())
        })
    }

    fn download(&self, inbox: &Path) -> Result<(), Failure> {
        let (path, mut total) = (inbox.join(RESULT), 0);
        let mut file = File::create(&path).map_err(|error| failed(&path, &error))?;
        self.read(RESULT, &mut |bytes| {
            // Unpacking takes as much again.
            total += bytes.len();
            require_room(inbox, (total + bytes.len()) as u64)?;
            file.write_all(bytes).map_err(|error| failed(&path, &error))
        })
    }
}
