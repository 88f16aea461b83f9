//! `squall run`: creates a pod from an image.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use squall_api::Kind;
use squall_api::patch::{Patch, PatchType, Problem};

use super::create::{self, CREATED};
use super::set::warn_about_image;
use crate::cli::RunArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::selection::labels;

type Pairs = BTreeMap<String, String>;

pub async fn run(context: &Context, args: RunArgs) -> Result<(), Failure> {
    warn_about_image(&args.image);
    let labels = match args.labels.as_str() {
        "" => Pairs::from([("run".to_owned(), args.name.clone())]),
        text => labels(text)?,
    };
    let pod = pod(&args, &labels)?;
    if let Some(port) = args.port.filter(|_| args.expose) {
        create::create_and_report(context, Kind::Service, service(&args.name, port, &labels), &args.creation, CREATED)
            .await?;
    }
    create::create_and_report(context, Kind::Pod, pod, &args.creation, CREATED).await
}

fn pod(args: &RunArgs, labels: &Pairs) -> Result<Value, Failure> {
    let mut container = json!({"name": args.name, "image": args.image});
    if let Some(port) = args.port {
        container["ports"] = json!([{"containerPort": port}]);
    }
    if let Some(policy) = &args.image_pull_policy {
        container["imagePullPolicy"] = policy.as_str().into();
    }
    let variables = pairs(&args.env, "env")?;
    if !variables.is_empty() {
        container["env"] = variables.iter().map(|(name, value)| json!({"name": name, "value": value})).collect();
    }
    if !args.arguments.is_empty() {
        container[if args.command { "command" } else { "args" }] = args.arguments.clone().into();
    }
    let mut pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": args.name, "labels": labels},
        "spec": {"containers": [container], "dnsPolicy": "ClusterFirst", "restartPolicy": args.restart}});
    let annotations: Pairs = pairs(&args.annotations, "annotations")?.into_iter().collect();
    if !annotations.is_empty() {
        pod["metadata"]["annotations"] = json!(annotations);
    }
    if let Some(overrides) = &args.overrides {
        override_with(&mut pod, overrides).map_err(|problem| {
            let (Problem::Malformed(text) | Problem::Inapplicable(text)) = problem;
            Failure::error(format!("invalid --overrides: {text}"))
        })?;
    }
    Ok(pod)
}

fn override_with(pod: &mut Value, fields: &str) -> Result<(), Problem> {
    Patch::parse(PatchType::Merge, fields.as_bytes())?.apply(pod, None)
}

/// Parses each string as `KEY=VALUE`.
fn pairs(texts: &[String], flag: &str) -> Result<Vec<(String, String)>, Failure> {
    let pairs = texts.iter().map(|text| {
        let (name, value) = text
            .split_once('=')
            .ok_or_else(|| Failure::error(format!("invalid {flag}: {text}, expected KEY=VALUE")))?;
        Ok((name.to_owned(), value.to_owned()))
    });
    pairs.collect()
}

fn service(name: &str, port: u16, selector: &Pairs) -> Value {
    let ports = json!([{"port": port, "protocol": "TCP", "targetPort": port}]);
    let spec = json!({"selector": selector, "ports": ports});
    json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec})
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        args: RunArgs,
    }

    fn build(line: &str) -> Result<Value, String> {
        let args = Line::parse_from(std::iter::once("run").chain(line.split(' '))).args;
        pod(&args, &Pairs::new()).map_err(|failure| failure.text())
    }

    #[test]
    fn pod_matches_kubectl() {
        let built = build(
            r#"web --image=a --env=A=b=c --annotations=x=y --image-pull-policy=Never --overrides={"spec":{"dnsPolicy":null}} -- c d"#,
        )
        .unwrap();
        let container = json!({"name": "web", "image": "a", "imagePullPolicy": "Never",
            "env": [{"name": "A", "value": "b=c"}], "args": ["c", "d"]});
        let metadata = json!({"name": "web", "labels": {}, "annotations": {"x": "y"}});
        let spec = json!({"containers": [container], "restartPolicy": "Always"});
        assert_eq!(built, json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}));
        for (line, problem) in [
            ("web --image=a --env=A", "invalid env: A, expected KEY=VALUE"),
            ("web --image=a --overrides=[]", "invalid --overrides"),
        ] {
            assert!(build(line).unwrap_err().contains(problem), "{line}");
        }
    }
}
