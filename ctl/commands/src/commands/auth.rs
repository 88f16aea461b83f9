//! `squall auth`: shows the user's identity and permissions.

use serde_json::json;
use squall_api::{Kind, access};
use squall_client::Review;
use squall_collections::Order;
use squall_proto::squall::api::v1::Resource;

use crate::cli::{AuthCommand, CanIArgs, WhoamiArgs};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{line, line_error, print_cells};

/// The gap between columns.
const GAP: usize = 3;

/// Runs a command.
pub async fn run(context: &Context, command: AuthCommand) -> Result<(), Failure> {
    context.require_own_identity("auth")?;
    match command {
        AuthCommand::CanI(args) => can_i(context, args).await,
        AuthCommand::Whoami(args) => who_am_i(context, args).await,
    }
}

async fn can_i(context: &Context, args: CanIArgs) -> Result<(), Failure> {
    let (Some(verb), Some(resource)) = (&args.verb, &args.resource) else { return list(context).await };
    if resource.starts_with('/') {
        if args.subresource.is_some() {
            return Err(Failure::error("--subresource can not be used with a URL"));
        }
        return report_review(&context.client.can_i_at(verb, resource).await?, args.quiet);
    }
    let (type_name, name) = resource.split_once('/').unwrap_or((resource, ""));
    let kinds = context.kinds().await?;
    let (found, info) = (kinds.resolve_in_rule(type_name), kinds.resolve(type_name).map(Kind::info));
    // A rule can name what is no kind, such as the users that someone may impersonate.
    if found.is_none() && !["*", "users", "groups"].contains(&type_name) {
        line_error(&format!("Warning: the server doesn't have a resource type '{type_name}'"));
    }
    let (group, plural) = found.unwrap_or(("", type_name));
    let resource = Resource {
        group: group.to_owned(),
        plural: plural.to_owned(),
        namespace: if args.all_namespaces { String::new() } else { context.namespace.clone() },
        name: args.name.unwrap_or_else(|| name.to_owned()),
        subresource: args.subresource.unwrap_or_default(),
        version: info.map_or("", |info| info.version).to_owned(),
    };
    report_review(&context.client.can_i_on(verb, resource).await?, args.quiet)
}

fn report_review(review: &Review, quiet: bool) -> Result<(), Failure> {
    if !quiet {
        line(if review.allowed { "yes" } else { "no" });
    }
    if review.allowed { Ok(()) } else { Err(Failure::silent()) }
}

/// Lists everything that the user may do in the namespace, as kubectl does.
async fn list(context: &Context) -> Result<(), Failure> {
    let rules = context.client.my_rules(&context.namespace).await?;
    let single = access::break_down(&rules).unwrap_or(rules);
    let mut rules = access::compact(single);
    let list = |values: &[String]| format!("[{}]", values.join(" "));
    // kubectl sorts by the text of the lists.
    rules.order_by_key(|it| {
        [&it.verbs, &it.api_groups, &it.resources, &it.resource_names, &it.non_resource_urls].map(|it| list(it))
    });
    let head = ["Resources", "Non-Resource URLs", "Resource Names", "Verbs"].map(str::to_owned).to_vec();
    let rows = rules.iter().map(|rule| {
        vec![access::resource_text(rule), list(&rule.non_resource_urls), list(&rule.resource_names), list(&rule.verbs)]
    });
    print_cells(&std::iter::once(head).chain(rows).collect::<Vec<_>>(), GAP);
    Ok(())
}

async fn who_am_i(context: &Context, args: WhoamiArgs) -> Result<(), Failure> {
    let identity = context.client.who_am_i().await?;
    match args.output.as_deref() {
        None => {
            let cells = |name: &str, value: String| vec![name.to_owned(), value];
            let rows = [
                cells("ATTRIBUTE", "VALUE".to_owned()),
                cells("Username", identity.user),
                cells("Groups", format!("[{}]", identity.groups.join(" "))),
            ];
            print_cells(&rows, GAP);
            Ok(())
        }
        Some("json") => {
            line(&json!({"username": identity.user, "groups": identity.groups}).to_string());
            Ok(())
        }
        Some(other) => Err(Failure::error(format!(
            "unable to match a printer suitable for the output format {other:?}, allowed formats are: json"
        ))),
    }
}
