//! Commands that resolve names: `nslookup`, `getent hosts`, `host`, `dig` and `ping`.

use super::Call;
use super::options::Options;
use crate::runtime::network::Lookup;
use crate::runtime::value::Outcome;

/// The names of these commands.
pub const NAMES: &[&str] = &["dig", "getent", "host", "nslookup", "ping"];

/// Runs one of the commands in [`NAMES`].
pub fn run(call: &Call<'_>) -> Outcome {
    let name = call.name();
    let options = Options::read(call.arguments(), "c i s t w W");
    let is_database = |word: &&&str| ["hosts", "ahosts", "ahostsv4"].contains(*word) || word.starts_with('+');
    let Some(host) = options.others.iter().find(|word| name == "nslookup" || name == "ping" || !is_database(word))
    else {
        return call.fail(1, &format!("Usage: {name} HOST"));
    };
    if name == "dig"
        && let Some(outcome) = record(call, host.trim_end_matches('.'))
    {
        return outcome;
    }
    let own_name = call.variables.get("HOSTNAME").unwrap_or_default().text;
    let found = match own_name == **host && call.place.network.pod().whole_name.is_empty() {
        // As in Kubernetes, the host name is in the pod's hosts file, regardless of the pod's name.
        true => Lookup::Found(own_name, vec![call.place.network.pod().address]),
        false => call.place.network.look_up(host),
    };
    match (found, name) {
        (Lookup::Outside, _) => call.assume(),
        (Lookup::Missing, "nslookup") => {
            call.print(&format!("** server can't find {host}: NXDOMAIN\n\n"));
            Outcome::of(1)
        }
        (Lookup::Missing, "host") => {
            call.print(&format!("Host {host} not found: 3(NXDOMAIN)\n"));
            Outcome::of(1)
        }
        (Lookup::Missing, "getent") => Outcome::of(2),
        (Lookup::Missing, "dig") => Outcome::of(0),
        (Lookup::Missing, _) => call.fail(1, &format!("ping: bad address '{host}'")),
        (Lookup::Found(whole, addresses), name) => {
            for address in &addresses {
                match name {
                    "nslookup" => call.print(&format!("Name:\t{whole}\nAddress: {address}\n")),
                    "host" => call.print(&format!("{whole} has address {address}\n")),
                    "getent" => call.print(&format!("{address:<15} {whole}\n")),
                    "dig" => call.print(&format!("{address}\n")),
                    // In clusters where a Service IP responds to ping, it only does so if it has endpoints.
                    _ => {
                        let answers = call.place.network.has_endpoints(*address).unwrap_or(true);
                        let (received, lost) = if answers { (1, 0) } else { (0, 100) };
                        let sent = "1 packets transmitted";
                        call.print(&format!("{sent}, {received} packets received, {lost}% packet loss\n"));
                        return Outcome::of(i32::from(!answers));
                    }
                }
            }
            Outcome::of(0)
        }
    }
}

/// Handles reverse (PTR) and SRV queries. Returns `None` for an address query.
fn record(call: &Call<'_>, host: &str) -> Option<Outcome> {
    if let Some(reversed) = host.strip_suffix(".in-addr.arpa") {
        let address = reversed.split('.').rev().collect::<Vec<_>>().join(".");
        call.print(&call.place.network.name_of(&address).map_or_else(String::new, |name| format!("{name}.\n")));
        return Some(Outcome::of(0));
    }
    // An SRV name such as `_http._tcp.web`. Port names are not known here.
    let service: Vec<&str> = host.split('.').skip_while(|label| label.starts_with('_')).collect();
    let is_there = || !matches!(call.place.network.look_up(&service.join(".")), Lookup::Missing);
    host.starts_with('_').then(|| if is_there() { call.assume() } else { Outcome::of(0) })
}
