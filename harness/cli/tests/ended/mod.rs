//! Result of running the program.

use std::process::{Command, Output};

/// Exit code and output of a finished process.
#[derive(Debug)]
pub(crate) struct Ended {
    pub(crate) code: Option<i32>,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl From<Output> for Ended {
    fn from(Output { status, stdout, stderr }: Output) -> Ended {
        let text = |bytes| String::from_utf8(bytes).expect("UTF-8");
        Ended { code: status.code(), stdout: text(stdout), stderr: text(stderr) }
    }
}

impl Ended {
    /// Runs the program without colours and waits for its end.
    pub(crate) fn of(command: &mut Command) -> Ended {
        // Remove the variables of GitHub Actions, in which the tests themselves may run.
        command.env_remove("GITHUB_ACTIONS").env_remove("GITHUB_STEP_SUMMARY");
        command.env("NO_COLOR", "1").output().expect("it starts").into()
    }

    /// Asserts the exit code; prints the output on failure.
    #[track_caller]
    pub(crate) fn exits(self, code: i32) -> Ended {
        assert_eq!(self.code, Some(code), "{}\n{}", self.stdout, self.stderr);
        self
    }

    /// Asserts that the output contains `text`.
    #[track_caller]
    pub(crate) fn prints(self, text: &str) -> Ended {
        let printed = self.stdout.contains(text) || self.stderr.contains(text);
        assert!(printed, "no '{text}' in\n{}\n{}", self.stdout, self.stderr);
        self
    }
}
