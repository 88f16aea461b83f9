//! Finds out how the installed Helm applies objects.

use tokio::sync::OnceCell;

use crate::deploy_tool::{DeployTool, Settings};
use crate::sources::tool::{Invocation, Network, Tool};

static INSTALLED: OnceCell<Settings> = OnceCell::const_new();

/// If `tool` has [`Settings::AS_INSTALLED`], adds the settings of the installed Helm version. A failure to run Helm is
/// ignored here, because rendering the chart reports it.
pub async fn resolve(tool: DeployTool, network: Network) -> DeployTool {
    let ask = async || {
        let version = Invocation::new(Tool::Helm, network).args(["version", "--short"]).output().await;
        version.ok().and_then(|version| settings_of(&version)).unwrap_or_default()
    };
    if tool.has(Settings::AS_INSTALLED) { tool.with(*INSTALLED.get_or_init(ask).await) } else { tool }
}

fn settings_of(version: &str) -> Option<Settings> {
    let mut numbers = version.trim_start_matches('v').split(['.', '+']).map(|number| number.trim().parse::<u32>().ok());
    Some(match (numbers.next()??, numbers.next()??) {
        (..=3, ..19) => Settings::LEAVE_HOOKS,
        (..=3, _) => Settings::empty(),
        (4, ..2) => Settings::SERVER_SIDE,
        _ => Settings::SERVER_SIDE | Settings::UPDATE_UNRECORDED,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn current_versions_match_the_named_tools() {
        for (version, tool) in [("v3.21.4+g1234567\n", DeployTool::HELM_3), ("v4.2+unreleased", DeployTool::HELM_4)] {
            assert_eq!(DeployTool::HELM_3.with(settings_of(version).unwrap()), tool);
        }
    }
}
