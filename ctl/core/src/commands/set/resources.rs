//! `squall set resources`: sets the resource requests and limits of containers.

use std::collections::BTreeMap;

use squall_api::core::v1::PodSpec;
use squall_api::quantity::{Quantity, parse};

use super::{NO_RESOURCES, update_each};
use crate::cli::SetResourcesArgs;
use crate::commands::change_cause::{Cause, record_change};
use crate::context::Context;
use crate::failure::Failure;
use crate::modify::change_pod_spec;

type Amounts = BTreeMap<String, Quantity>;

pub async fn run(context: &Context, args: SetResourcesArgs) -> Result<(), Failure> {
    let limits = amounts(&args.limits)?;
    let requests = amounts(&args.requests)?;
    if args.set.args.is_empty() && args.set.files.filename.is_empty() {
        return Err(Failure::error(NO_RESOURCES));
    }
    if limits.is_empty() && requests.is_empty() {
        return Err(Failure::error(
            "you must specify an update to requests or limits (in the form of --requests/--limits)",
        ));
    }
    let cause = Cause::of(args.set.change.record);
    update_each(context, &args.set, &args.set.args, "resource requirements updated", |object| {
        if change_pod_spec(object, |spec| apply(spec, &args.containers, &limits, &requests))? {
            record_change(object, cause);
        }
        Ok(())
    })
    .await
}

/// Parses `cpu=200m,memory=512Mi`.
fn amounts(text: &str) -> Result<Amounts, Failure> {
    let pairs = text.split(',').filter(|pair| !pair.is_empty()).map(|pair| {
        let (name, amount) = pair
            .split_once('=')
            .ok_or_else(|| Failure::error(format!("invalid argument syntax {pair}, expected <resource>=<quantity>")))?;
        let quantity = Quantity { string: amount.to_owned() };
        if parse(&quantity).is_none() {
            return Err(Failure::error(format!(
                "invalid quantity {amount:?}: expected a value like 100m, 1.5 or 64Mi"
            )));
        }
        Ok((name.to_owned(), quantity))
    });
    pairs.collect()
}

fn apply(spec: &mut PodSpec, name: &str, limits: &Amounts, requests: &Amounts) -> Result<(), Failure> {
    let selected = spec.containers.iter_mut().filter(|container| name == "*" || container.name == name);
    let mut found = false;
    for container in selected {
        found = true;
        container.resources.limits.extend(limits.clone());
        container.resources.requests.extend(requests.clone());
    }
    if found { Ok(()) } else { Err(Failure::error(format!("unable to find container named {name:?}"))) }
}
