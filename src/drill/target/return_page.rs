//! The buyer's visit to the page that follows a checkout. It never leaves the application's own origin.

use std::collections::BTreeMap;
use std::sync::Arc;

use http::Method;
use http::header::{LOCATION, SET_COOKIE};
use tokio::sync::Barrier;
use url::{Host, Position, Url};

use super::url::end_of;
use crate::deliver::{DeliveryTarget, HttpSender, OutgoingRequest};
use crate::drill::observed::{EndKind, TriggerEnd};

const MAX_REDIRECTS: usize = 5;

#[derive(Clone, Debug, Default)]
pub(crate) struct Cookies(BTreeMap<String, String>);

impl Cookies {
    /// Takes the cookies of a `Cookie:` or `Set-Cookie:` line, and returns whether it is one.
    pub(super) fn read_line(&mut self, line: &str) -> bool {
        let (name, value) = line.split_once(':').unwrap_or_default();
        match name.trim().to_ascii_lowercase().as_str() {
            "cookie" => value.split(';').for_each(|pair| self.set(pair)),
            "set-cookie" => self.set(value),
            _ => return false,
        }
        true
    }

    /// Takes `name=value`, without any attributes behind it.
    fn set(&mut self, text: &str) {
        if let Some((name, value)) = text.split(';').next().and_then(|pair| pair.split_once('=')) {
            self.0.insert(name.trim().to_owned(), value.trim().to_owned());
        }
    }

    pub(super) fn header(&self) -> Option<String> {
        let pairs: Vec<_> = self.0.iter().map(|(name, value)| format!("{name}={value}")).collect();
        (!pairs.is_empty()).then(|| pairs.join("; "))
    }
}

/// Returns the path and query of a URL if it is on the application's origin. All names of this machine count as one host.
/// A relative URL begins at the page with the path `from`.
pub(super) fn own_path(application: &DeliveryTarget, from: &str, url: &str) -> Option<String> {
    let base = Url::parse(&own_url(application, from)).ok()?;
    let page = base.join(url).ok()?;
    let is_loopback = |url: &Url| match url.host() {
        Some(Host::Domain(name)) => name == "localhost",
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        None => false,
    };
    let is_same_host = page.host() == base.host() || (is_loopback(&page) && is_loopback(&base));
    let is_same_origin = is_same_host && (page.scheme(), page.port()) == (base.scheme(), base.port());
    is_same_origin.then(|| page[Position::BeforePath..Position::AfterQuery].to_owned())
}

fn own_url(application: &DeliveryTarget, path: &str) -> String {
    let scheme = if application.is_secure() { "https" } else { "http" };
    format!("{scheme}://{}{path}", application.authority())
}

/// Opens a path of the application, and follows its redirects there. Also returns where the buyer is sent in the end.
pub(super) async fn visit(
    sender: &HttpSender,
    application: &DeliveryTarget,
    mut path: String,
    mut cookies: Cookies,
    mut barrier: Option<Arc<Barrier>>,
) -> (TriggerEnd, String) {
    let mut redirects = 0;
    loop {
        let page = DeliveryTarget::parse(&own_url(application, &path));
        let (page, request) = match page
            .map_err(|error| format!("the URL {error}"))
            .and_then(|page| Ok((page, request(&cookies)?)))
        {
            Ok(prepared) => prepared,
            Err(why) => return (TriggerEnd::new(EndKind::NotStarted, why), path),
        };
        let response = sender.request_with(&page, &request, barrier.take()).await;
        let mut location = None;
        if let Ok((status, headers, _)) = &response {
            let new_cookies = headers.get_all(SET_COOKIE).iter();
            new_cookies
                .filter_map(|cookie| cookie.to_str().ok())
                .for_each(|cookie| cookies.set(cookie));
            let given = headers.get(LOCATION).filter(|_| status.is_redirection());
            location = given.and_then(|url| url.to_str().ok()).map(str::to_owned);
        }
        let followed = location.as_ref().filter(|_| redirects < MAX_REDIRECTS);
        let next = followed.and_then(|url| own_path(application, &path, url));
        let Some(next) = next else {
            let mut end = end_of(response);
            // The return page has done its part if it sends the buyer on, even to a page that only a browser can show.
            if redirects > 0 && matches!(end.status, Some(400..500)) {
                end.kind = EndKind::Success;
            }
            return (end, location.unwrap_or(path));
        };
        (path, redirects) = (next, redirects + 1);
    }
}

fn request(cookies: &Cookies) -> Result<OutgoingRequest, String> {
    let mut request = OutgoingRequest::post("");
    request.method = Method::GET;
    let headers = [
        ("accept", Some("text/html,*/*".to_owned())),
        ("cookie", cookies.header()),
    ];
    for (name, value) in headers.into_iter().filter_map(|(name, value)| Some((name, value?))) {
        request.header(name, &value).map_err(|error| error.to_string())?;
    }
    Ok(request)
}

#[cfg(test)]
mod tests {
    use super::{DeliveryTarget, own_path};

    #[test]
    fn only_a_page_on_the_applications_origin_is_visited() {
        let application = DeliveryTarget::parse("http://localhost:3000/webhook").unwrap();
        for url in [
            "http://127.0.0.1:3000/thanks?a=1#top",
            "http://localhost:3000/thanks?a=1",
            "/thanks?a=1",
            "../thanks?a=1",
        ] {
            assert_eq!(
                own_path(&application, "/billing/return", url).as_deref(),
                Some("/thanks?a=1"),
                "{url}"
            );
        }
        let others = "https://shop.example/thanks http://localhost:5173/thanks https://localhost:3000/thanks //shop.example/thanks \
                      http://localhost:3000@shop.example/ shop://thanks";
        for url in others.split_whitespace() {
            assert_eq!(own_path(&application, "/billing/return", url), None, "{url}");
        }
    }
}
