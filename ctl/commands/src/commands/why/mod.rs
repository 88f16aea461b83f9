//! `squall why`: explains what an object is waiting for, and prints a fix that was tried in a simulation.
//!
//! `lookup` finds the objects, `wait` follows them for `--wait`, and `printer` verifies and prints each diagnosis.

mod lookup;
mod printer;
mod wait;

use squall_platform::is_simulated;

use crate::cli::WhyArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::interruption::Interruption;
use crate::output::line_error;
use crate::selection::Namespaces;
use lookup::Question;
use printer::Printer;

/// The exit code that a shell reports for a process that Ctrl-C ended.
const EXIT_INTERRUPTED: u8 = 130;

/// Prints an explanation for each object, or for everything that is stuck.
pub async fn run(context: &Context, args: WhyArgs) -> Result<(), Failure> {
    let mut printer = Printer::new(context, &args)?;
    printer.set_faults(Box::pin(super::fault::notice::in_force(context.global())).await);
    diagnose(context, &args, &mut printer).await.map_err(|failure| printer.explain(failure))
}

async fn diagnose(context: &Context, args: &WhyArgs, printer: &mut Printer<'_>) -> Result<(), Failure> {
    if args.resource.is_empty() && !args.wait {
        return survey(context, args, printer).await;
    }
    let work = Box::pin(async {
        let urls = lookup::urls(args)?;
        if !urls.is_empty() {
            for url in urls {
                printer.print(&lookup::diagnose_url(context, args, url).await?).await;
            }
            return Ok(());
        }
        if args.wait {
            return wait::run(context, args, printer).await;
        }
        for object in lookup::objects(context, args).await? {
            printer.print(&lookup::diagnose(context, args, &object, Question::Requests).await?).await;
        }
        Ok(())
    });
    if is_simulated() {
        return work.await;
    }
    // Dropping the work stops the simulations, and removes their copy of the cluster.
    Interruption::listen()?.run(work).await.unwrap_or_else(|interrupted| match args.wait {
        true => Err(interrupted.into()),
        false => Err(Failure::silent().with_code(EXIT_INTERRUPTED)),
    })
}

async fn survey(context: &Context, args: &WhyArgs, printer: &mut Printer<'_>) -> Result<(), Failure> {
    let scope = match Namespaces::of(args.all_namespaces) {
        Namespaces::All => "any namespace".to_owned(),
        Namespaces::Current => format!("namespace {}", context.namespace),
    };
    let survey = lookup::survey(context, args).await?;
    printer.print_survey(&survey).await;
    survey.unread.iter().for_each(|unread| line_error(&format!("Could not read {unread}.")));
    if survey.diagnoses.is_empty() {
        let readable = if survey.unread.is_empty() { "" } else { " that could be read" };
        let examined = if survey.examined.is_empty() { "no objects".to_owned() } else { survey.examined.join(", ") };
        if survey.observations.is_empty() {
            line_error(&format!("Nothing{readable} is stuck in {scope}. Examined {examined}."));
        } else {
            line_error(&format!("Examined {examined} in {scope}. These objects may need attention:"));
            survey.observations.iter().for_each(|link| line_error(&format!("  {link}.")));
        }
    }
    Ok(())
}
