//! Checks of every request, and security headers of every response.

use hyper::header::HeaderValue;
use hyper::http::request::Parts;
use hyper::{Method, Response, StatusCode, header};

use super::answers::Refusal;
use super::body::Body;

/// Names under which a browser reaches the server. Any port is accepted, because a tunnel may
/// change it.
const HOSTS: [&str; 3] = ["127.0.0.1", "localhost", "[::1]"];

/// Policy of stored files, which may come from another machine. The sandbox gives a page an origin
/// of its own, so its script can read no other page, and it can load nothing.
const STORED_POLICY: &str = "sandbox allow-scripts allow-downloads; default-src 'none'; \
    script-src 'unsafe-inline'; style-src 'unsafe-inline'; img-src data: blob:; base-uri 'none'; \
    form-action 'none'; frame-ancestors 'none'";

/// Checks the host and the method of a request.
///
/// # Errors
/// If the method could change something, or the request names another host. A web site can point
/// its own name to 127.0.0.1, and the browser would then let it read the answers (DNS rebinding).
pub(super) fn check(request: &Parts) -> Result<(), Refusal> {
    let mut hosts = request.headers.get_all(header::HOST).iter();
    let is_own_header = match (hosts.next(), hosts.next()) {
        (Some(host), None) => host.to_str().is_ok_and(is_own),
        _ => false,
    };
    if !is_own_header || request.uri.authority().is_some_and(|host| !is_own(host.as_str())) {
        let sentence = "This server answers only to the names 127.0.0.1 and localhost";
        return Err(Refusal::new(StatusCode::FORBIDDEN, sentence));
    }
    if ![Method::GET, Method::HEAD].contains(&request.method) {
        let sentence = "This server is read-only; use GET or HEAD";
        return Err(Refusal::new(StatusCode::METHOD_NOT_ALLOWED, sentence));
    }
    Ok(())
}

fn is_own(host: &str) -> bool {
    let with_port = host.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok());
    let name = with_port.map_or(host, |(name, _)| name);
    HOSTS.iter().any(|own| own.eq_ignore_ascii_case(name))
}

/// Adds the headers that keep other sites from embedding or reading a response. A response without
/// a content security policy gets that of stored files.
pub(super) fn with_security_headers(mut response: Response<Body>) -> Response<Body> {
    let headers = response.headers_mut();
    for (name, value) in [
        ("content-security-policy", STORED_POLICY),
        ("x-content-type-options", "nosniff"),
        ("x-frame-options", "DENY"),
        ("cross-origin-resource-policy", "same-origin"),
        ("referrer-policy", "no-referrer"),
        ("cache-control", "no-store"),
        ("allow", "GET, HEAD"),
    ] {
        headers.entry(name).or_insert(HeaderValue::from_static(value));
    }
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_of_loopback_are_own_hosts() {
        for own in ["127.0.0.1", "127.0.0.1:7070", "LocalHost:9000", "[::1]", "[::1]:80"] {
            assert!(is_own(own), "{own}");
        }
        let strange = ["", "a.invalid", "localhost.a.invalid", "127.0.0.1.a.invalid:80", "0.0.0.0"];
        for host in
            strange.into_iter().chain(["localhost:80@a.invalid", "a@localhost", "localhost:"])
        {
            assert!(!is_own(host), "{host}");
        }
    }
}
