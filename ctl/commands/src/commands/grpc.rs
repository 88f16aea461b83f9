//! `squall grpc`: writes the files that other gRPC clients need.

use std::fs;
use std::path::Path;

use anyhow::Context as _;
use squall_cluster::write_private;
use squall_proto::definitions::SOURCES;

use crate::cli::{Global, GrpcCommand};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::line;

/// Runs a command.
pub async fn run(global: &Global, command: GrpcCommand) -> Result<(), Failure> {
    match command {
        GrpcCommand::Protos { dir } => Ok(write_protos(&dir)?),
        GrpcCommand::Credentials { dir } => write_credentials(&Context::find(global).await?, &dir),
    }
}

fn write_protos(dir: &Path) -> anyhow::Result<()> {
    for (import_path, text) in SOURCES {
        let file = dir.join(import_path);
        fs::create_dir_all(file.parent().unwrap_or(dir))
            .and_then(|()| fs::write(&file, text))
            .with_context(|| format!("writing {}", file.display()))?;
    }
    line(&format!("wrote the .proto files to {}", dir.join("squall_proto").display()));
    Ok(())
}

fn write_credentials(context: &Context, dir: &Path) -> Result<(), Failure> {
    if context.is_external {
        return Err(Failure::error("writing gRPC credentials: this is not a Squall cluster"));
    }
    context.require_own_identity("grpc credentials")?;
    let config = context.kubeconfig()?;
    let user = config.current()?;
    let server = config.server()?;
    let mut files = vec![
        ("address", server.trim_start_matches("https://").as_bytes()),
        ("ca.crt", &user.ca),
        ("client.crt", &user.certificate),
        ("client.key", &user.key),
        ("token", user.token.as_bytes()),
    ];
    files.retain(|(_, content)| !content.is_empty());
    fs::create_dir_all(dir).with_context(|| format!("creating {}", dir.display()))?;
    files.iter().try_for_each(|(name, content)| write_private(&dir.join(name), content))?;
    let names: Vec<&str> = files.iter().map(|(name, _)| *name).collect();
    line(&format!("wrote to {}: {}", dir.display(), names.join(", ")));
    Ok(())
}
