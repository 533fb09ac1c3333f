//! An HTTP provider without its type parameters, so that the server can hold all of them in one list.

use std::fmt;
use std::sync::Arc;

use http::Method;

use super::{
    CompleteRequest, HttpProvider, HttpRequest, Operation, Pipeline, ProviderInfo, Responder, RunningAttempt,
    ScheduledProvider, SeedProvider, run_mock_pipeline,
};
use crate::store::AttemptHandle;

/// An HTTP provider of any type. Every [`HttpProvider`] is one.
pub trait HttpMock: Send + Sync + 'static {
    /// Returns the description of the provider.
    fn info(&self) -> &'static ProviderInfo;

    /// Returns the operation for a method and path.
    fn route(&self, method: &Method, path: &str) -> &'static Operation;

    /// Returns the part that puts objects under chosen ids, if there is one.
    fn seeds(&self) -> Option<&dyn SeedProvider>;

    /// Returns the part that does scheduled work, if there is one.
    fn schedule(&self) -> Option<&dyn ScheduledProvider>;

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

    fn seeds(&self) -> Option<&dyn SeedProvider> {
        HttpProvider::seeds(self)
    }

    fn schedule(&self) -> Option<&dyn ScheduledProvider> {
        HttpProvider::schedule(self)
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
