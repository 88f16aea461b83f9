//! Output of commands that change objects.

use serde_json::Value;
use squall_api::{Object, manifest};

use super::{Format, ManagedFields, line, print_document};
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
        Ok(Self { format: Format::parse_without_tables(output)?, managed_fields: false, dry_run })
    }

    /// Prints a line such as `deployment.apps/kubia image updated`. If `-o` selects another format, prints the object
    /// in that format instead.
    pub fn report(&self, object: &Object, outcome: &str) -> Result<(), Failure> {
        self.report_json(object.to_json(), outcome)
    }

    /// Like [`Self::report`], for a manifest as the user wrote it, or for a `List` or a `Scale`.
    pub fn report_json(&self, json: Value, outcome: &str) -> Result<(), Failure> {
        if self.prints_objects() {
            return print_document(json, ManagedFields::of(self.managed_fields), &self.format);
        }
        let text = |field: &str| json[field].as_str().unwrap_or_default();
        let group = text("apiVersion").split_once('/').map(|(group, _)| format!(".{group}")).unwrap_or_default();
        let name = Some(manifest::meta(&json, "name")).filter(|name| !name.is_empty()).unwrap_or("<unknown>");
        let name = format!("{}{group}/{name}", text("kind").to_lowercase());
        match self.names_only() {
            true => line(&name),
            false => self.print_line(&format!("{name} {outcome}")),
        }
        Ok(())
    }

    /// Whether `-o` selects a format for whole objects.
    pub const fn prints_objects(&self) -> bool {
        !self.format.is_table() && !self.names_only()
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
