//! Certificates that are valid today, but not at the date of the world.

use std::path::Path;

use tribunal_tracer::Clock;

use crate::ids::SECOND;
use crate::layout::seen_from;
use crate::supervisor::World;
use crate::supervisor::calls::real_time;
use crate::{GapKind, HostId, read_certificates, validities};

impl World {
    /// Notes a gap if a program opens such a certificate. A clock fault may make it expire.
    pub(super) fn check_certificate(&mut self, host: HostId, path: &Path) {
        let Some(bytes) = path.extension().and_then(|_| read_certificates(&seen_from(host, path)))
        else {
            return;
        };
        let [real, own] =
            [real_time().unwrap_or(0), self.true_time(Clock::Wall)].map(|it| (it / SECOND) as u64);
        if validities(&bytes).iter().any(|it| it.contains(&real) && !it.contains(&own)) {
            self.gap(host, GapKind::Expired, path.display().to_string());
        }
    }
}
