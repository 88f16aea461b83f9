//! Tests of the user-facing interfaces: `ctl`, real kubectl and the API, with valid and invalid input.

mod access;
mod bad_input;
mod chapter;
mod command_line;
mod conversion;
mod custom_resources;
mod envtest;
mod expressions;
mod kubectl;
mod one_program;
mod ordinary_user;
mod other_cluster;
mod packages;
mod pairs;
mod parity;
mod patches;
mod readme;
mod streams;
mod tokens;
mod validation;
mod webhooks;
mod window;
