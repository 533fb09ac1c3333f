//! An HTTP provider without its type parameters, so that the server can hold all of them in one list.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use http::Method;

use super::{
    CompleteRequest, HttpProvider, HttpRequest, Operation, Pipeline, ProviderInfo, Responder, RunningAttempt,
    ScheduledProvider, SeedProvider, run_mock_pipeline,
};
use crate::idempotency::Key;
use crate::store::AttemptHandle;

/// An HTTP provider of any type. Every [`HttpProvider`] is one.
pub trait HttpMock: Send + Sync + 'static {
    /// Returns the description of the provider.
    fn info(&self) -> &'static ProviderInfo;

    /// Returns the operation for a method and path.
    fn route(&self, method: &Method, path: &str) -> &'static Operation;

    /// Returns the name, hosts, paths and scope prefixes; the other fields may be empty. Unlike `info`, it never parses a provider file.
    #[doc(hidden)]
    fn routing_info(&self) -> &'static ProviderInfo {
        self.info()
    }

    /// Returns the part that puts objects under chosen ids, if there is one.
    fn seeds(&self) -> Option<&dyn SeedProvider>;

    /// Returns the part that does scheduled work, if there is one.
    fn schedule(&self) -> Option<&dyn ScheduledProvider>;

    /// Returns whether the links in responses are for a person's browser, which has no proxy, instead of for the client.
    #[doc(hidden)]
    fn has_browser_links(&self) -> bool {
        false
    }

    /// Returns the provider for one request whose body arrived as these compressed bytes, if it needs them besides the decompressed ones.
    fn with_compressed_body(&self, compressed: &Bytes) -> Option<Arc<dyn HttpMock>> {
        let _ = compressed;
        None
    }

    /// Estimates, without parsing it, how many bytes a large body takes while it is handled.
    #[doc(hidden)]
    fn memory_to_parse(&self, request: &HttpRequest) -> u64 {
        super::memory_estimate::parsed(request.content())
    }

    /// Estimates the bytes of results that can be far larger than the request. It may parse the body.
    #[doc(hidden)]
    fn memory_for_results(&self, request: &HttpRequest) -> u64 {
        let _ = request;
        0
    }

    /// Returns the key under which the response to a request is saved, if the provider enforces one.
    fn key(&self, request: &HttpRequest) -> Option<Key> {
        let _ = request;
        None
    }

    /// Runs a complete request through the pipeline.
    fn run(
        self: Arc<Self>,
        pipeline: &Arc<Pipeline>,
        request: CompleteRequest<HttpRequest>,
        handle: AttemptHandle,
        responder: Responder,
    ) -> RunningAttempt;
}

impl<P: HttpProvider> HttpMock for P {
    fn info(&self) -> &'static ProviderInfo {
        super::Provider::info(self)
    }

    fn route(&self, method: &Method, path: &str) -> &'static Operation {
        HttpProvider::route(self, method, path)
    }

    fn routing_info(&self) -> &'static ProviderInfo {
        HttpProvider::routing_info(self)
    }

    fn seeds(&self) -> Option<&dyn SeedProvider> {
        HttpProvider::seeds(self)
    }

    fn schedule(&self) -> Option<&dyn ScheduledProvider> {
        HttpProvider::schedule(self)
    }

    fn has_browser_links(&self) -> bool {
        HttpProvider::has_browser_links(self)
    }

    fn with_compressed_body(&self, compressed: &Bytes) -> Option<Arc<dyn HttpMock>> {
        HttpProvider::with_compressed_body(self, compressed)
    }

    fn memory_to_parse(&self, request: &HttpRequest) -> u64 {
        HttpProvider::memory_to_parse(self, request)
    }

    fn memory_for_results(&self, request: &HttpRequest) -> u64 {
        HttpProvider::memory_for_results(self, request)
    }

    fn key(&self, request: &HttpRequest) -> Option<Key> {
        let identified = self.identify(request);
        identified.key.filter(|_| identified.early_refusal.is_none())
    }

    fn run(
        self: Arc<Self>,
        pipeline: &Arc<Pipeline>,
        request: CompleteRequest<HttpRequest>,
        handle: AttemptHandle,
        responder: Responder,
    ) -> RunningAttempt {
        let run = run_mock_pipeline(Arc::clone(pipeline), self, request, handle, responder);
        RunningAttempt::new(run, &pipeline.tasks)
    }
}

impl fmt::Debug for dyn HttpMock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("HttpMock").field(&self.info().name).finish()
    }
}
