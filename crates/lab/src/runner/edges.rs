//! Runs the edges of a scenario's loads inside the runner. An edge is an ingress controller or a load balancer.

use std::net::Ipv4Addr;
use std::sync::Arc;

use anyhow::Context;
use parking_lot::Mutex;
use squall_client::Client;
use squall_edge::{Config, Edge, Settings};

use crate::scenario::{Arm, Load, Step};

/// The edges of a run. They stop when this is dropped.
#[derive(Default)]
pub struct Edges(Mutex<Vec<(EdgeSpec, Arc<Edge>)>>);

/// What a load needs of its edge. Loads with equal needs share one.
#[derive(PartialEq, Eq)]
struct EdgeSpec {
    settings: Settings,
    /// The namespace, Service and port for requests that match no route.
    default_backend: Option<(String, String, u16)>,
}

impl Edges {
    /// Starts the edges that the loads of `arms` need, unless they are running.
    pub async fn start(&self, arms: &[Arm], client: &Client) -> anyhow::Result<()> {
        for arm in arms {
            for step in arm.all_steps() {
                let Step::Load(step) = step else { continue };
                let is_missing = |_: &EdgeSpec| self.find(arm.namespace(), &step.load).is_none();
                let Some(spec) = EdgeSpec::of(arm.namespace(), &step.load).filter(is_missing) else { continue };
                let config = Config {
                    address: (Ipv4Addr::LOCALHOST, 0).into(),
                    settings: spec.settings.clone(),
                    default_backend: spec.default_backend.clone(),
                    sets_readiness_gates: true,
                };
                let edge = Edge::start(client.clone(), config).await.context("starting an edge")?;
                self.0.lock().push((spec, Arc::new(edge)));
            }
        }
        Ok(())
    }

    /// Returns the running edge of a load in `namespace`, if the load has one.
    pub fn find(&self, namespace: &str, load: &Load) -> Option<Arc<Edge>> {
        let wanted = EdgeSpec::of(namespace, load)?;
        self.0.lock().iter().find(|(spec, _)| *spec == wanted).map(|(_, edge)| edge.clone())
    }
}

impl EdgeSpec {
    fn of(namespace: &str, load: &Load) -> Option<Self> {
        let settings = load.edge.clone()?;
        let backend = load.default_backend().map(|(service, port)| (namespace.to_owned(), service.to_owned(), port));
        Some(Self { settings, default_backend: backend })
    }
}
