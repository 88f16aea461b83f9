//! Builds the ResourceQuotas, PodDisruptionBudgets and PriorityClasses of `squall create`.

use serde_json::{Map, Value, json};
use squall_api::quantity::{self, Quantity};

use super::object;
use crate::cli::{CreateBudgetArgs, CreatePriorityClassArgs, CreateQuotaArgs};
use crate::failure::Failure;
use crate::selection::labels;

pub fn quota(args: &CreateQuotaArgs) -> Result<Value, Failure> {
    let mut spec = json!({});
    if let Some(hard) = args.hard.as_deref().filter(|hard| !hard.is_empty()) {
        spec["hard"] = hard.split(',').map(limit).collect::<Result<Map<String, Value>, Failure>>()?.into();
    }
    if let Some(scopes) = args.scopes.as_deref().filter(|scopes| !scopes.is_empty()) {
        if scopes.split(',').any(str::is_empty) {
            return Err(Failure::error("invalid resource quota scope \"\""));
        }
        spec["scopes"] = scopes.split(',').collect();
    }
    Ok(object("v1", "ResourceQuota", &args.name, json!({"spec": spec})))
}

/// Parses `cpu=500m`.
fn limit(text: &str) -> Result<(String, Value), Failure> {
    let parts = text.split_once('=').filter(|(_, amount)| !amount.contains('='));
    let (resource, amount) =
        parts.ok_or_else(|| Failure::error(format!("Invalid argument syntax {text}, expected <resource>=<value>")))?;
    match quantity::parse(&Quantity { string: amount.to_owned() }) {
        Some(_) => Ok((resource.to_owned(), amount.into())),
        None => Err(Failure::error(quantity::SYNTAX)),
    }
}

pub fn budget(args: &CreateBudgetArgs) -> Result<Value, Failure> {
    let Some(selector) = args.selector.as_deref().filter(|selector| !selector.is_empty()) else {
        return Err(Failure::error("a selector must be specified"));
    };
    let (flag, field, pods) = match (&args.min_available, &args.max_unavailable) {
        (Some(pods), None) => ("min-available", "minAvailable", pods),
        (None, Some(pods)) => ("max-unavailable", "maxUnavailable", pods),
        (None, None) => {
            return Err(Failure::error("one of min-available or max-unavailable must be specified"));
        }
        (Some(_), Some(_)) => {
            return Err(Failure::error("min-available and max-unavailable cannot be both specified"));
        }
    };
    let digits = pods.strip_suffix('%').unwrap_or(pods);
    if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return Err(Failure::error(format!("invalid format specified for {flag}")));
    }
    let pods = pods.parse::<i32>().map_or_else(|_| Value::from(pods.as_str()), Value::from);
    let spec = json!({"selector": {"matchLabels": labels(selector)?}, field: pods});
    Ok(object("policy/v1", "PodDisruptionBudget", &args.name, json!({"spec": spec})))
}

pub fn priority_class(args: &CreatePriorityClassArgs) -> Value {
    let mut fields = json!({"value": args.value, "preemptionPolicy": args.preemption_policy});
    if args.global_default {
        fields["globalDefault"] = true.into();
    }
    if let Some(description) = args.description.as_deref().filter(|description| !description.is_empty()) {
        fields["description"] = description.into();
    }
    object("scheduling.k8s.io/v1", "PriorityClass", &args.name, fields)
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::cli::{ChangeCommand, Cli, Command, CreateCommand};

    fn build(command_line: &str) -> Result<Value, String> {
        let command_line = ["squall", "create"].into_iter().chain(command_line.split(' '));
        let Command::Change(ChangeCommand::Create(args)) = Cli::try_parse_from(command_line).unwrap().command else {
            unreachable!()
        };
        let built = match args.subcommand.unwrap() {
            CreateCommand::Quota(args) => quota(&args),
            CreateCommand::Poddisruptionbudget(args) => budget(&args),
            CreateCommand::Priorityclass(args) => Ok(priority_class(&args)),
            _ => unreachable!(),
        };
        built.map_err(|failure| failure.text())
    }

    #[test]
    fn quota_pdb_and_priority_class_match_kubectl() {
        for (command_line, expected) in [
            (
                "quota q --hard=cpu=1,pods=10 --scopes=BestEffort",
                json!({"spec": {"hard": {"cpu": "1", "pods": "10"}, "scopes": ["BestEffort"]}}),
            ),
            ("quota q", json!({"spec": {}})),
            (
                "pdb p --selector=a=b,c=d --min-available=50%",
                json!({"spec": {"selector": {"matchLabels": {"a": "b", "c": "d"}}, "minAvailable": "50%"}}),
            ),
            (
                "pdb p --selector=a=b --max-unavailable=1",
                json!({"spec": {"selector": {"matchLabels": {"a": "b"}}, "maxUnavailable": 1}}),
            ),
            (
                "pc p --value=-5 --global-default --description=low",
                json!({"value": -5, "globalDefault": true, "description": "low", "preemptionPolicy": "PreemptLowerPriority"}),
            ),
        ] {
            let mut built = build(command_line).unwrap();
            built
                .as_object_mut()
                .unwrap()
                .retain(|field, _| !["apiVersion", "kind", "metadata"].contains(&field.as_str()));
            assert_eq!(built, expected, "{command_line}");
        }
    }

    #[test]
    fn missing_or_invalid_flags_are_reported() {
        for (command_line, problem) in [
            ("quota q --hard=cpu", "Invalid argument syntax cpu, expected <resource>=<value>"),
            ("quota q --hard=cpu=x", quantity::SYNTAX),
            ("quota q --scopes=a,", "invalid resource quota scope \"\""),
            ("pdb p", "a selector must be specified"),
            ("pdb p --selector=a=b", "one of min-available or max-unavailable must be specified"),
            ("pdb p --selector=a=b --min-available=1x", "invalid format specified for min-available"),
            (
                "pdb p --selector=a=b --min-available=1 --max-unavailable=1",
                "min-available and max-unavailable cannot be both specified",
            ),
        ] {
            assert_eq!(build(command_line), Err(format!("error: {problem}")), "{command_line}");
        }
    }
}
