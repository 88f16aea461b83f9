//! The code that runs inside the simulator.
//!
//! `run` drives one trial (the simulation of a fix). `control_plane` starts Squall's apiserver and controllers with
//! objects copied from the real cluster. `kubelets` imitates the kubelets of all nodes, and asks `behavior` whether a
//! pod works. `census` counts pods, and `progress` decides whether the rollout is complete.

mod behavior;
mod census;
mod control_plane;
mod kubelets;
mod progress;
mod run;

pub use run::trial_job;
