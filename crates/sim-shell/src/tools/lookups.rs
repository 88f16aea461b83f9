//! Commands that resolve names: `nslookup`, `getent hosts`, `host`, `dig` and `ping`.

use super::Call;
use super::options::Options;
use crate::network::Lookup;
use crate::value::Outcome;

/// The names of these commands.
pub const NAMES: &[&str] = &["dig", "getent", "host", "nslookup", "ping"];

/// How long a resolver waits for a name server that does not respond.
pub const TIMEOUT_MILLIS: u64 = 5_000;

/// Runs one of the commands in [`NAMES`].
pub async fn run(call: &Call<'_>) -> Outcome {
    let name = call.name();
    let options = Options::parse(call.arguments(), "c i s t w W");
    let is_database = |word: &&&str| ["hosts", "ahosts", "ahostsv4"].contains(*word) || word.starts_with('+');
    let Some(host) = options.operands.iter().find(|word| name == "nslookup" || name == "ping" || !is_database(word))
    else {
        return call.fail(1, &format!("Usage: {name} HOST"));
    };
    let own_name = call.variables.get("HOSTNAME").unwrap_or_default().text;
    if own_name != **host && call.environment.network.is_lookup_blocked(host) {
        return time_out(call, host).await;
    }
    if name == "dig"
        && let Some(outcome) = record(call, host.trim_end_matches('.'))
    {
        return outcome;
    }
    let found = match own_name == **host && call.environment.network.pod().fqdn.is_empty() {
        // As in Kubernetes, the host name is in the pod's hosts file, regardless of the pod's name.
        true => Lookup::Found(own_name, vec![call.environment.network.pod().address]),
        false => call.environment.network.look_up(host),
    };
    match (found, name) {
        (Lookup::Outside, _) => call.assume(),
        (Lookup::Missing, "nslookup") => {
            call.print(&format!("** server can't find {host}: NXDOMAIN\n\n"));
            Outcome::from_code(1)
        }
        (Lookup::Missing, "host") => {
            call.print(&format!("Host {host} not found: 3(NXDOMAIN)\n"));
            Outcome::from_code(1)
        }
        (Lookup::Missing, "getent") => Outcome::from_code(2),
        (Lookup::Missing, "dig") => Outcome::from_code(0),
        (Lookup::Missing, _) => call.fail(1, &format!("ping: bad address '{host}'")),
        (Lookup::Found(fqdn, addresses), name) => {
            for address in &addresses {
                match name {
                    "nslookup" => call.print(&format!("Name:\t{fqdn}\nAddress: {address}\n")),
                    "host" => call.print(&format!("{fqdn} has address {address}\n")),
                    "getent" => call.print(&format!("{address:<15} {fqdn}\n")),
                    "dig" => call.print(&format!("{address}\n")),
                    // This is `ping`. In real clusters where a Service IP responds to ping at all, it does so only if
                    // the Service has endpoints.
                    _ => {
                        let responds = call.environment.network.has_endpoints(*address).unwrap_or(true);
                        let (received, lost) = if responds { (1, 0) } else { (0, 100) };
                        let sent = "1 packets transmitted";
                        call.print(&format!("{sent}, {received} packets received, {lost}% packet loss\n"));
                        return Outcome::from_code(i32::from(!responds));
                    }
                }
            }
            Outcome::from_code(0)
        }
    }
}

/// Fails as the command does if the name server does not respond.
async fn time_out(call: &Call<'_>, host: &str) -> Outcome {
    tokio::time::sleep(call.environment.real_duration(TIMEOUT_MILLIS)).await;
    match call.name() {
        "getent" => Outcome::from_code(2),
        "ping" => call.fail(1, &format!("ping: bad address '{host}'")),
        name => {
            call.print(";; connection timed out; no servers could be reached\n");
            Outcome::from_code(if name == "dig" { 9 } else { 1 })
        }
    }
}

/// Handles reverse (PTR) and SRV queries. Returns `None` for an address query.
fn record(call: &Call<'_>, host: &str) -> Option<Outcome> {
    if let Some(reversed) = host.strip_suffix(".in-addr.arpa") {
        let address = reversed.split('.').rev().collect::<Vec<_>>().join(".");
        call.print(&call.environment.network.name_of(&address).map_or_else(String::new, |name| format!("{name}.\n")));
        return Some(Outcome::from_code(0));
    }
    // Handle an SRV name such as `_http._tcp.web`. Port names are not known here, so only check that the Service
    // exists.
    let service: Vec<&str> = host.split('.').skip_while(|label| label.starts_with('_')).collect();
    let exists = || !matches!(call.environment.network.look_up(&service.join(".")), Lookup::Missing);
    host.starts_with('_').then(|| if exists() { call.assume() } else { Outcome::from_code(0) })
}
