//! Runs Chromium without a window through the DevTools protocol: JSON messages that end with a NUL
//! byte, on the browser's file descriptors 3 and 4. This module opens no socket and contacts no
//! host.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

/// Names of browsers, in the order in which they are tried.
const PROGRAMS: [&str; 3] = ["chromium", "chromium-browser", "google-chrome"];
/// Maximum time for which a browser runs.
const TIME_LIMIT: Duration = Duration::from_secs(240);
/// Maximum time that the browser may take to close.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);
/// Height of the emulated window in CSS pixels.
const WINDOW_HEIGHT: u32 = 900;
/// Maximum height of a picture, in CSS pixels.
const PICTURE_HEIGHT_MAX: f64 = 12_000.0;

/// Flags for every browser. The browser's sandbox is off, because it does not work as root or in
/// containers. This is safe, because the pages are our own.
const FLAGS: &[&str] = &[
    "--headless",
    "--remote-debugging-pipe",
    "--no-sandbox",
    "--disable-gpu",
    "--disable-dev-shm-usage",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-crash-reporter",
    "--disable-breakpad",
    "--disable-extensions",
    "--disable-sync",
    "--hide-scrollbars",
    "--host-resolver-rules=MAP * ~NOTFOUND",
    "--no-first-run",
    "--password-store=basic",
    "about:blank",
];

/// Held while a browser runs. Browsers share a folder, and two at once may miss their deadlines.
static TURN: Mutex<()> = Mutex::new(());

/// First browser on `PATH`.
fn program() -> Option<PathBuf> {
    let path = std::env::var_os("PATH")?;
    let folders: Vec<PathBuf> = std::env::split_paths(&path).collect();
    let places = PROGRAMS.iter().flat_map(|name| folders.iter().map(move |it| it.join(name)));
    places.into_iter().find(|place| place.is_file())
}

/// A running browser with one page. Dropping it ends the browser and removes its profile folder.
pub(crate) struct Browser {
    process: Child,
    folder: PathBuf,
    commands: Option<ChildStdin>,
    messages: Receiver<Value>,
    deadline: Instant,
    last_id: u64,
    session: Option<String>,
    /// Events received since the page was opened.
    events: Vec<Value>,
    _turn: MutexGuard<'static, ()>,
}

impl Browser {
    /// Starts the first browser on `PATH`. Without one, prints SKIPPED and returns `None`, or
    /// panics if `TRIBUNAL_REQUIRE_BROWSER=1`.
    pub(crate) fn start_or_skip() -> Option<Browser> {
        let program = program();
        let missing = "no chromium, chromium-browser or google-chrome on PATH";
        tribunal_sampling::is_met("TRIBUNAL_REQUIRE_BROWSER", program.as_ref().ok_or(missing));
        program.map(|program| Browser::start(&program))
    }

    /// Starts `program` and waits until its page responds.
    ///
    /// # Panics
    /// If the browser does not start or does not respond in time.
    fn start(program: &Path) -> Browser {
        let turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
        let name = format!("tribunal-browser-{}", std::process::id());
        let folder = std::env::temp_dir().join(name);
        std::fs::create_dir_all(folder.join("tmp")).expect("a folder for the browser's profile");
        // The shell moves the pipes to the descriptors that the browser expects, then becomes the
        // browser.
        let mut process = Command::new("sh")
            .args(["-c", "exec \"$@\" 3<&0 4>&1 </dev/null >/dev/null 2>\"$HOME/errors\"", "sh"])
            .arg(program)
            .arg(format!("--user-data-dir={}", folder.join("profile").display()))
            .args(FLAGS)
            .env("HOME", &folder)
            .env("TMPDIR", folder.join("tmp"))
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("a shell");
        let answers = process.stdout.take().expect("invariant: it is piped");
        let (sender, messages) = channel();
        std::thread::spawn(move || forward(answers, &sender));
        let mut browser = Browser {
            commands: process.stdin.take(),
            process,
            folder,
            messages,
            deadline: Instant::now() + TIME_LIMIT,
            last_id: 0,
            session: None,
            events: Vec::new(),
            _turn: turn,
        };
        browser.attach();
        browser
    }

    /// Folder for pages. The folder is removed when the browser is dropped.
    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    fn attach(&mut self) {
        let target = self.call("Target.createTarget", json!({"url": "about:blank"}));
        let params = json!({"targetId": target["targetId"], "flatten": true});
        let attached = self.call("Target.attachToTarget", params);
        self.session = attached["sessionId"].as_str().map(str::to_owned);
        for domain in ["Page", "Runtime", "Network", "Log"] {
            self.call(&format!("{domain}.enable"), json!({}));
        }
    }

    /// Opens a file in a window of this width, in the colour scheme `light` or `dark`, and waits
    /// until it is loaded.
    pub(crate) fn open(&mut self, page: &Path, width: u32, scheme: &str) {
        let window = json!({
            "width": width, "height": WINDOW_HEIGHT, "deviceScaleFactor": 1, "mobile": false,
        });
        self.call("Emulation.setDeviceMetricsOverride", window);
        let scheme = json!({"name": "prefers-color-scheme", "value": scheme});
        self.call("Emulation.setEmulatedMedia", json!({"features": [scheme]}));
        self.events.clear();
        let opened = self.call("Page.navigate", json!({"url": url(page)}));
        assert!(opened["errorText"].is_null(), "{}: {opened}", page.display());
        while !self.events.iter().any(|event| event["method"] == "Page.loadEventFired") {
            let event = self.receive("the page to load");
            self.events.push(event);
        }
    }

    /// Runs a script in the open page and returns its result.
    pub(crate) fn evaluate(&mut self, script: &str) -> Value {
        let params = json!({"expression": script, "returnByValue": true, "awaitPromise": true});
        let answer = self.call("Runtime.evaluate", params);
        assert!(answer["exceptionDetails"].is_null(), "{answer}");
        answer["result"]["value"].clone()
    }

    /// Forbidden actions of the open page: script errors, refused content, and requests for
    /// anything other than the page itself.
    pub(crate) fn complaints(&self, page: &Path) -> Vec<String> {
        let own = url(page);
        let complaint = |event: &Value| {
            let params = &event["params"];
            match event["method"].as_str()? {
                "Runtime.exceptionThrown" => Some(format!("script error: {params}")),
                "Runtime.consoleAPICalled" => Some(format!("console: {params}")),
                "Log.entryAdded" => Some(format!("log: {}", params["entry"]["text"])),
                "Network.requestWillBeSent" if params["request"]["url"] != own.as_str() => {
                    Some(format!("loads {}", params["request"]["url"]))
                }
                _ => None,
            }
        };
        self.events.iter().filter_map(complaint).collect()
    }

    /// Takes a PNG picture of the whole open page.
    pub(crate) fn picture(&mut self) -> Vec<u8> {
        let size = self.call("Page.getLayoutMetrics", json!({}))["cssContentSize"].clone();
        let height = size["height"].as_f64().unwrap_or(0.0).min(PICTURE_HEIGHT_MAX);
        let clip = json!({"x": 0, "y": 0, "width": size["width"], "height": height, "scale": 1});
        let params = json!({"format": "png", "captureBeyondViewport": true, "clip": clip});
        let picture = self.call("Page.captureScreenshot", params);
        base64(picture["data"].as_str().expect("a picture"))
    }

    /// Sends a command and waits for its response. Events that arrive first are kept.
    fn call(&mut self, method: &str, params: Value) -> Value {
        self.send(method, params).unwrap_or_else(|error| self.give_up(method, &error.to_string()));
        loop {
            let message = self.receive(method);
            if message["id"] == self.last_id {
                assert!(message["error"].is_null(), "{method}: {}", message["error"]);
                return message["result"].clone();
            }
            self.events.push(message);
        }
    }

    fn send(&mut self, method: &str, params: Value) -> std::io::Result<()> {
        self.last_id += 1;
        let mut command = json!({"id": self.last_id, "method": method, "params": params});
        if let Some(session) = &self.session {
            command["sessionId"] = json!(session);
        }
        let pipe = self.commands.as_mut().ok_or(std::io::ErrorKind::BrokenPipe)?;
        pipe.write_all(format!("{command}\0").as_bytes())
    }

    fn receive(&mut self, what: &str) -> Value {
        let left = self.deadline.saturating_duration_since(Instant::now());
        match self.messages.recv_timeout(left) {
            Ok(message) => message,
            Err(error) => self.give_up(what, &error.to_string()),
        }
    }

    fn give_up(&self, what: &str, error: &str) -> ! {
        let errors = std::fs::read_to_string(self.folder.join("errors")).unwrap_or_default();
        panic!("the browser did not answer while waiting for {what}: {error}\n{errors}");
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        // A browser that closes on request removes its temporary files itself.
        self.session = None;
        let _ = self.send("Browser.close", json!({}));
        self.commands = None;
        let deadline = Instant::now() + CLOSE_TIMEOUT;
        let left = || deadline.saturating_duration_since(Instant::now());
        while self.messages.recv_timeout(left()).is_ok() {}
        // The browser's processes have their own group. The group's number stays reserved until
        // `wait`, so the signal cannot reach other processes.
        let group = format!("-{}", self.process.id());
        let _ = Command::new("sh").args(["-c", "kill -KILL \"$0\" 2>/dev/null", &group]).status();
        let _ = self.process.wait();
        // A killed process may still finish a write in the folder, so try several times.
        while self.folder.exists() && std::fs::remove_dir_all(&self.folder).is_err() {
            if left().is_zero() {
                eprintln!("warning: {} is left", self.folder.display());
                break;
            }
            std::thread::park_timeout(Duration::from_millis(20));
        }
    }
}

/// Forwards every message of the browser until the browser closes its end of the pipe.
fn forward(answers: ChildStdout, to: &Sender<Value>) {
    let messages = BufReader::new(answers).split(0);
    for message in messages.map_while(Result::ok) {
        let Ok(message) = serde_json::from_slice(&message) else { return };
        if to.send(message).is_err() {
            return;
        }
    }
}

fn url(page: &Path) -> String {
    format!("file://{}", page.display())
}

/// Decodes base64 (RFC 4648, §4).
fn base64(text: &str) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(text.len() / 4 * 3);
    let (mut bits, mut count) = (0_u32, 0);
    for byte in text.bytes() {
        let value = match byte {
            b'A'..=b'Z' => byte - b'A',
            b'a'..=b'z' => byte - b'a' + 26,
            b'0'..=b'9' => byte - b'0' + 52,
            b'+' => 62,
            b'/' => 63,
            _ => break,
        };
        bits = bits << 6 | u32::from(value);
        count += 6;
        if count >= 8 {
            count -= 8;
            bytes.push((bits >> count) as u8);
        }
    }
    bytes
}
