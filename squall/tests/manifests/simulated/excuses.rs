//! Seeded property tests of the merge gate: nothing unrelated lets a harmful change pass, and no output shows a secret.
//!
//! `SQUALL_COMBINATIONS=500` runs that many combinations of each.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener};
use std::thread;

use fastrand::Rng;

use super::checkout::Checkout;

const FUNCTIONS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/gitops/functions.sh");
/// The number of combinations, unless `SQUALL_COMBINATIONS` says otherwise.
const COMBINATIONS: u64 = 6;

/// Defines `app DIRECTORY`, which writes a sound overlay, and `own DIRECTORY`, which lets Flux deploy it to a cluster of its own.
const APP: &str = r#"
app() {
    put "$1/all.yaml" "$(deployment web "$(reads db key), volumeMounts: [{name: d, mountPath: /d}]" \
        'volumes: [{name: d, persistentVolumeClaim: {claimName: data}}]' | sed 's/replicas: 2/replicas: 1, strategy: {type: Recreate}/')" \
        "$(service web)" "$(secret db 'key: YQ==')" "$(job migrate one)"
    put "$1/claim.yaml" "$(claim data)"
    put "$1/kustomization.yaml" '{namespace: shop, resources: [all.yaml, claim.yaml]}'
}
own() { [ -z "$HAS_OWNERS" ] || put "clusters/$1/sync.yaml" "$(kustomization app "path: $1, prune: true")"; }
remote() { sed -i "s|resources: .|&'$1', |" prod/kustomization.yaml; }
"#;

/// Edits of the overlay in the directory `$1`, each of which fails the test on its own.
const HARMS: [&str; 5] = [
    "sed -i 's/selector: {app: web}/selector: {app: wbe}/' $1/all.yaml",
    "sed -i 's/replicas: 1/replicas: one/' $1/all.yaml",
    "sed -i 's/{key: YQ==}/{other: YQ==}/' $1/all.yaml",
    "sed -i s/.one./two/ $1/all.yaml",
    "rm $1/claim.yaml; sed -i 's/, claim.yaml//' $1/kustomization.yaml",
];

/// Something that has nothing to do with the harm.
struct Distraction {
    /// What happens before the base is committed.
    before: &'static str,
    /// What the change does besides the harm.
    after: &'static str,
}

const DISTRACTIONS: [Distraction; 6] = [
    // An old error of the same kind, in an environment that the change touches too.
    Distraction { before: "app dev; own dev; harm dev", after: "sed -i s/web:1/web:2/ dev/all.yaml" },
    // A gap that both versions have.
    Distraction {
        before: "remote https://127.0.0.1:1/v1/a.yaml",
        after: "sed -i s,/v1/a,/v2/a, prod/kustomization.yaml",
    },
    Distraction { before: "app staging; own staging", after: "" },
    Distraction {
        before: "put docs/sample.yaml \"$(application sample 'path: docs/demo')\"; put docs/demo/a.yaml \"$(pod demo)\"",
        after: "",
    },
    // A server that fails.
    Distraction {
        before: "remote http://$SERVER/v1/b.yaml",
        after: "squall test . --base HEAD --fetch --fail-on never",
    },
    // A revert.
    Distraction { before: "commit; sed -i s/web:1/web:3/ prod/all.yaml", after: "sed -i s/web:3/web:1/ prod/all.yaml" },
];

/// The ways in which `$VALUE` becomes the value `a` of the chart, or a part of a URL. Each may set `$flags`.
const ORIGINS: [&str; 6] = [
    r#"flags="--set a=$VALUE""#,
    r#"echo "a: $VALUE" >../values.yaml; flags="--values ../values.yaml""#,
    r#"put sync/a.yaml "$(release a 'sourceRef: {kind: GitRepository, name: a}' 'valuesFrom: [{kind: Secret, name: a}]')" \
         "$(secret a "values.yaml: $(echo "{b: c, a: $VALUE}" | base64 -w0)")""#,
    r#"put sync/a.yaml "$(release a 'sourceRef: {kind: GitRepository, name: a}' \
         'valuesFrom: [{kind: Secret, name: a, valuesKey: b, targetPath: a}]')" "$(secret a "b: $(printf $VALUE | base64)")""#,
    r#"put web/kustomization.yaml "resources: ['https://user:$VALUE@127.0.0.1:1/a/b//c?ref=v1']""#,
    r#"put web/kustomization.yaml "resources: ['https://$VALUE@127.0.0.1:1/a.yaml?signature=$VALUE']""#,
];

/// The fields of a container in which a change may use the value. The last is invalid, so that an error quotes it.
const USES: [&str; 5] = [
    "env: [{name: COLOR, value: '{{ .Values.a }}'}]",
    "args: ['--color={{ .Values.a }}']",
    "env: [{name: COLOR, value: '{{ .Values.a | b64enc }}'}]",
    "readinessProbe: {httpGet: {port: 8080, path: '/{{ .Values.a }}'}}",
    "terminationMessagePolicy: '{{ .Values.a }}'",
];

fn seeds() -> std::ops::Range<u64> {
    0..std::env::var("SQUALL_COMBINATIONS").map_or(COMBINATIONS, |count| count.parse().unwrap())
}

/// Returns the item for a seed. The first seeds use each item once.
fn choose<'a>(items: &[&'a str], seed: u64, random: &mut Rng) -> &'a str {
    items.get(usize::try_from(seed).unwrap()).unwrap_or(&items[random.usize(..items.len())])
}

/// Runs a script in an empty repository, and returns what went wrong.
fn failure(checkout: &Checkout, seed: u64, script: &str) -> Option<String> {
    let output = checkout.run(&format!(". '{FUNCTIONS}'\nexport XDG_CACHE_HOME=$(mktemp -d)\n{script}"));
    (!output.status.success()).then(|| format!("seed {seed}: {script}\n{}", String::from_utf8_lossy(&output.stderr)))
}

/// Starts a server that responds to every request with the status 503.
fn failing_server() -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            BufReader::new(&stream).lines().map_while(Result::ok).take_while(|line| !line.is_empty()).for_each(drop);
            stream
                .write_all(b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
                .ok();
        }
    });
    address
}

#[test]
fn nothing_unrelated_lets_a_harmful_change_pass() {
    let (checkout, server) = (Checkout::new(), failing_server());
    let failures = seeds().filter_map(|seed| {
        let mut random = Rng::with_seed(seed);
        let harm = choose(&HARMS, seed, &mut random);
        let owners = if random.bool() { "yes" } else { "" };
        let chosen = DISTRACTIONS.iter().zip(0..).filter(|(_, index)| *index == seed % 6 || random.u8(..3) == 0);
        let (before, after): (Vec<_>, Vec<_>) = chosen.map(|(it, _)| (it.before, it.after)).unzip();
        let (before, after) = (before.join("\n"), after.join("\n"));
        let script = format!(
            "HAS_OWNERS={owners} SERVER={server}\n{APP}\nharm() {{ {harm}; }}
             gate() {{ change --only upgrade --allow-existing-gaps --deploy-tool flux; }}
             app prod; own prod; commit
             harm prod; gate; has 'exit 1'; git reset -q --hard
             put README.md text\n{before}\ncommit\nharm prod\n{after}\ngate; lacks 'exit 0' 'exit 2'"
        );
        failure(&checkout, seed, &script)
    });
    assert_eq!(Vec::from_iter(failures).join("\n"), "");
}

#[test]
fn no_output_shows_a_secret_of_any_origin() {
    let checkout = Checkout::new();
    let failures = seeds().filter_map(|seed| {
        let mut random = Rng::with_seed(seed);
        let (origin, usage) = (choose(&ORIGINS, seed, &mut random), choose(&USES, seed, &mut random));
        let value = format!("marked{}", String::from_iter((0..random.usize(1..20)).map(|_| random.alphanumeric())));
        let script = format!(
            r#"mkdir repository; cd repository; rm -rf ../.git; git init -q; VALUE={value}
               chart "$(deployment web)"
               {origin}
               commit; chart "$(deployment web "{usage}")"; [ ! -d web ] || sed -i s/:1/:2/ web/kustomization.yaml
               gate() {{ squall test . --base HEAD --only upgrade --fail-on never $flags "$@" 2>&1; }}
               result=$(gate --offline -o json --report ../o.html --junit ../o.xml --sarif ../o.sarif --markdown ../o.md
                        gate --offline --verbose; gate --fetch; cat ../o.*)
               has '"verdict"' '***'; lacks "$VALUE" "$(printf $VALUE | base64)""#
        );
        failure(&checkout, seed, &script)
    });
    assert_eq!(Vec::from_iter(failures).join("\n"), "");
}
