//! `squall set resources`: sets the resource requests and limits of containers.

use std::collections::BTreeMap;

use squall_api::quantity::{Quantity, parse};

use super::{containers, no_container, query, update_each};
use crate::cli::SetResourcesArgs;
use crate::context::Context;
use crate::failure::Failure;

type Amounts = BTreeMap<String, Quantity>;

pub async fn run(context: &Context, args: SetResourcesArgs) -> Result<(), Failure> {
    let limits = amounts(&args.limits)?;
    let requests = amounts(&args.requests)?;
    let query = query(&args.set, &args.set.args)?;
    if limits.is_empty() && requests.is_empty() {
        return Err(Failure::error(
            "you must specify an update to requests or limits (in the form of --requests/--limits)",
        ));
    }
    let failures = update_each(context, &args.set, query, "resource requirements updated", |spec| {
        let selected = containers(spec, &args.containers);
        if selected.is_empty() {
            return Err(no_container(&args.containers));
        }
        for container in selected {
            container.resources.limits.extend(limits.clone());
            container.resources.requests.extend(requests.clone());
        }
        Ok(())
    });
    Failure::all(failures.await?)
}

/// Parses `cpu=200m,memory=512Mi`.
fn amounts(text: &str) -> Result<Amounts, Failure> {
    let pairs = text.split(',').filter(|pair| !pair.is_empty()).map(|pair| {
        let (name, amount) = pair
            .split_once('=')
            .ok_or_else(|| Failure::error(format!("invalid argument syntax {pair}, expected <resource>=<quantity>")))?;
        let quantity = Quantity { string: squall_proto::canonical(amount).unwrap_or_else(|| amount.to_owned()) };
        if parse(&quantity).is_none() {
            return Err(Failure::error(format!(
                "invalid quantity {amount:?}: expected a value like 100m, 1.5 or 64Mi"
            )));
        }
        Ok((name.to_owned(), quantity))
    });
    pairs.collect()
}
