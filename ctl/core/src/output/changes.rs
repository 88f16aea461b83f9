//! Output of commands that change objects.

use squall_api::Object;

use super::{Format, PrintOptions, line, named, print_objects};
use crate::cli::{ChangeArgs, DryRun};
use crate::failure::Failure;

/// Reports changes in the requested format.
#[derive(Debug, Clone)]
pub struct Changes {
    format: Format,
    managed_fields: bool,
    /// The dry run mode, which is noted at the end of each line.
    pub dry_run: DryRun,
}

impl Changes {
    /// Reads the format and the dry run mode from the flags.
    pub fn of(args: &ChangeArgs) -> Result<Self, Failure> {
        Ok(Self { managed_fields: args.show_managed_fields, ..Self::new(args.output.as_deref(), args.dry_run)? })
    }

    /// Fails if the format is unknown.
    pub fn new(output: Option<&str>, dry_run: DryRun) -> Result<Self, Failure> {
        Ok(Self { format: Format::parse(output)?, managed_fields: false, dry_run })
    }

    /// Prints a line such as `deployment.apps/kubia image updated`. If `-o` selects another format, prints the object
    /// in that format instead.
    pub fn report(&self, object: &Object, outcome: &str) -> Result<(), Failure> {
        if self.format.is_table() {
            self.print_line(&format!("{} {outcome}", named(object)));
            return Ok(());
        }
        print_objects(
            std::slice::from_ref(object),
            PrintOptions { single: true, managed_fields: self.managed_fields, ..PrintOptions::default() },
            &self.format,
        )
    }

    /// Prints a line, with the dry run suffix.
    pub fn print_line(&self, text: &str) {
        line(&format!("{text}{}", self.suffix()));
    }

    /// The suffix of a line in a dry run; otherwise empty.
    pub const fn suffix(&self) -> &'static str {
        match self.dry_run {
            DryRun::None => "",
            DryRun::Client => " (dry run)",
            DryRun::Server => " (server dry run)",
        }
    }

    /// Whether the format is `-o name`.
    pub const fn names_only(&self) -> bool {
        matches!(self.format, Format::Name)
    }
}
