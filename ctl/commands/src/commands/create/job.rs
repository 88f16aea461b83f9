//! `squall create job` and `squall create cronjob`. A Job is built from an image or from a CronJob's template.

use serde_json::{Value, json};
use squall_api::batch::v1::{CronJob, Job};
use squall_api::kinds::OneKind;

use super::{CREATED, create_and_report, object};
use crate::cli::{CreateCronJobArgs, CreateJobArgs};
use crate::commands::set::warn_about_image;
use crate::context::Context;
use crate::failure::Failure;
use crate::selection;

const VERSION: &str = "batch/v1";

pub async fn run(context: &Context, args: CreateJobArgs) -> Result<(), Failure> {
    let job = match (&args.image, &args.from) {
        (Some(image), None) => {
            warn_about_image(image);
            job_from_image(&args.name, image, &args.command)
        }
        (None, Some(_)) if !args.command.is_empty() => {
            return Err(Failure::error("cannot specify --from and command"));
        }
        (None, Some(source)) => job_from_cron_job(&args.name, &cron_job(context, source).await?),
        _ => return Err(Failure::error("either --image or --from must be specified")),
    };
    create_and_report(context, Job::kind(), job, &args.creation, CREATED).await
}

async fn cron_job(context: &Context, source: &String) -> Result<Value, Failure> {
    let targets = selection::parse_named(context, std::slice::from_ref(source)).await?;
    let named = targets.first().and_then(|target| Some((target.kind, target.names.first()?)));
    let (kind, name) = named.ok_or_else(|| Failure::error("from must be an existing cronjob"))?;
    let found = selection::get(&context.client, kind, &context.namespace, name).await?;
    match kind == CronJob::kind() {
        true => Ok(found.to_json()),
        false => Err(Failure::error(format!("unknown object type *{}.{}", kind.info().version, kind.info().kind))),
    }
}

fn job_from_image(name: &str, image: &str, command: &[String]) -> Value {
    object(VERSION, "Job", name, json!({"spec": {"template": {"spec": pod(name, image, command, "Never")}}}))
}

pub fn build_cron_job(args: &CreateCronJobArgs) -> Value {
    warn_about_image(&args.image);
    let pod = pod(&args.name, &args.image, &args.command, &args.restart);
    let job = json!({"metadata": {"name": args.name}, "spec": {"template": {"spec": pod}}});
    object(VERSION, "CronJob", &args.name, json!({"spec": {"schedule": args.schedule, "jobTemplate": job}}))
}

fn pod(name: &str, image: &str, command: &[String], restart: &str) -> Value {
    let mut container = json!({"name": name, "image": image});
    if !command.is_empty() {
        container["command"] = json!(command);
    }
    json!({"containers": [container], "restartPolicy": restart})
}

/// Builds a Job from the CronJob's template, with the CronJob as its controller.
fn job_from_cron_job(name: &str, cron_job: &Value) -> Value {
    let template = &cron_job["spec"]["jobTemplate"];
    let mut job = object(VERSION, "Job", name, json!({"spec": template["spec"]}));
    let mut annotations = json!({"cronjob.kubernetes.io/instantiate": "manual"});
    let template_annotations = template["metadata"]["annotations"].as_object().into_iter().flatten();
    template_annotations.for_each(|(key, value)| annotations[key.as_str()] = value.clone());
    let owner = &cron_job["metadata"]["name"];
    let uid = &cron_job["metadata"]["uid"];
    let owner = json!({"apiVersion": VERSION, "controller": true, "kind": "CronJob", "name": owner, "uid": uid});
    let metadata = &mut job["metadata"];
    metadata["annotations"] = annotations;
    metadata["ownerReferences"] = json!([owner]);
    if let Some(labels) = template["metadata"].get("labels") {
        metadata["labels"] = labels.clone();
    }
    job
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn job_matches_kubectl() {
        let job = job_from_image("pi", "perl", &["perl".to_owned(), "-v".to_owned()]);
        let container = json!({"name": "pi", "image": "perl", "command": ["perl", "-v"]});
        assert_eq!(job["spec"]["template"]["spec"], json!({"containers": [container], "restartPolicy": "Never"}));
        let cron_job = json!({"metadata": {"name": "tick", "uid": "c"}, "spec": {"schedule": "* * * * *", "jobTemplate": {
            "metadata": {"labels": {"a": "b"}, "annotations": {"c": "d"}}, "spec": {"parallelism": 2}}}});
        let metadata = json!({"name": "now", "labels": {"a": "b"},
            "annotations": {"c": "d", "cronjob.kubernetes.io/instantiate": "manual"},
            "ownerReferences": [
                {"apiVersion": "batch/v1", "controller": true, "kind": "CronJob", "name": "tick", "uid": "c"}]});
        let expected =
            json!({"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": {"parallelism": 2}});
        assert_eq!(job_from_cron_job("now", &cron_job), expected);
    }
}
