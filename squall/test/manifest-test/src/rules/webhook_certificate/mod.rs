//! The rule `webhook-certificate`.

use squall_application::signs;

use crate::check::Check;
use crate::rule::{Declaration, Rule};
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "webhook-certificate",
    problem: "The apiserver cannot verify the certificate of a webhook.",
    remedy: "Give `caBundle` the CA of a certificate with the name of the Service.",
    page: include_str!("page.md"),
    checks: &[Check::Application],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Application(signs::trust::find)];
