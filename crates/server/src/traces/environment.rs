//! Reads the OpenTelemetry environment variables as the specification requires: an empty value counts as unset, and an
//! invalid value is ignored with a warning. No setting stops the process.
//!
//! Squall differs from the specification in two ways:
//! - Tracing is on only if a variable names a collector. Users without a collector therefore never wait for an export.
//! - `OTEL_TRACES_SAMPLER_ARG` applies even without `OTEL_TRACES_SAMPLER`.

use std::path::PathBuf;
use std::time::Duration;

use tonic::transport::Uri;

/// The default timeout for exporting a batch.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum timeout, which is also used for "no limit".
const MAX_TIMEOUT: Duration = Duration::from_secs(60 * 60);

/// The OTLP transport.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    Grpc,
    Http,
}

/// The exporter and sampling settings.
#[derive(Debug, Clone, PartialEq)]
pub struct Settings {
    pub protocol: Protocol,
    /// The collector's URL. For HTTP, it includes the traces path.
    pub endpoint: Uri,
    /// The fraction of traces that are sampled, from 0 to 1.
    pub sample_ratio: f64,
    pub timeout: Duration,
    pub headers: Vec<(String, String)>,
    /// The collector's CA, or `None` to use the system's CAs.
    pub certificate: Option<PathBuf>,
    /// The client certificate and key.
    pub client: Option<(PathBuf, PathBuf)>,
}

impl Settings {
    /// Reads the variables. Returns the settings, or `None` if tracing is off, and any warnings.
    pub fn read(variable: impl Fn(&str) -> Option<String>) -> (Option<Self>, Vec<String>) {
        let mut variables = Variables { variable, warnings: Vec::new() };
        let settings = variables.settings();
        (settings, variables.warnings)
    }
}

struct Variables<F> {
    variable: F,
    warnings: Vec<String>,
}

impl<F: Fn(&str) -> Option<String>> Variables<F> {
    fn settings(&mut self) -> Option<Settings> {
        let (named, endpoint) = self.exporter_option("ENDPOINT")?;
        if self.is_true("OTEL_SDK_DISABLED") || !self.exports() {
            return None;
        }
        let sample_ratio = self.sample_ratio().filter(|sample_ratio| *sample_ratio > 0.0)?;
        let protocol = self.protocol();
        let endpoint = self.endpoint(&named, &endpoint, protocol)?;
        if let Some((name, value)) = self.exporter_option("COMPRESSION").filter(|(_, value)| value != "none") {
            self.warn(&name, &value, "spans are sent without compression");
        }
        let path = |found: Option<(String, String)>| found.map(|(_, path)| PathBuf::from(path));
        Some(Settings {
            protocol,
            endpoint,
            sample_ratio,
            timeout: self.timeout(),
            headers: self.exporter_option("HEADERS").map(|(_, text)| headers(&text)).unwrap_or_default(),
            certificate: path(self.exporter_option("CERTIFICATE")),
            client: path(self.exporter_option("CLIENT_CERTIFICATE")).zip(path(self.exporter_option("CLIENT_KEY"))),
        })
    }

    fn get(&self, name: &str) -> Option<String> {
        (self.variable)(name).map(|value| value.trim().to_owned()).filter(|value| !value.is_empty())
    }

    /// Returns the name and value of an exporter option, preferring the traces-specific variable to the general one.
    fn exporter_option(&self, option: &str) -> Option<(String, String)> {
        let names = [format!("OTEL_EXPORTER_OTLP_TRACES_{option}"), format!("OTEL_EXPORTER_OTLP_{option}")];
        names.into_iter().find_map(|name| self.get(&name).map(|value| (name, value)))
    }

    fn warn(&mut self, name: &str, value: &str, instead: &str) {
        self.warnings.push(format!("{name} is {value:?}, which is not supported: {instead}"));
    }

    fn is_true(&mut self, name: &str) -> bool {
        match self.get(name) {
            Some(value) if value.eq_ignore_ascii_case("true") => true,
            Some(value) if !value.eq_ignore_ascii_case("false") => {
                self.warn(name, &value, "it counts as false");
                false
            }
            _ => false,
        }
    }

    /// Returns whether the list of exporters includes OTLP. A list with no known name counts as unset.
    fn exports(&mut self) -> bool {
        const NAME: &str = "OTEL_TRACES_EXPORTER";
        let Some(list) = self.get(NAME) else { return true };
        let has = |name: &str| list.split(',').any(|exporter| exporter.trim().eq_ignore_ascii_case(name));
        if has("otlp") || has("none") {
            return has("otlp");
        }
        self.warn(NAME, &list, "traces are sent over OTLP");
        true
    }

    /// Returns the sampling ratio. All traces start in Squall, so parent-based samplers behave like their root sampler.
    fn sample_ratio(&mut self) -> Option<f64> {
        const NAME: &str = "OTEL_TRACES_SAMPLER";
        let sampler = self.get(NAME).unwrap_or_default().to_ascii_lowercase();
        match sampler.strip_prefix("parentbased_").unwrap_or(&sampler) {
            "" | "traceidratio" => Some(self.ratio()),
            "always_on" => Some(1.0),
            "always_off" => None,
            _ => {
                self.warn(NAME, &sampler, "all traces are sent");
                Some(1.0)
            }
        }
    }

    fn ratio(&mut self) -> f64 {
        const NAME: &str = "OTEL_TRACES_SAMPLER_ARG";
        let Some(text) = self.get(NAME) else { return 1.0 };
        let ratio = text.parse().ok().filter(|ratio| (0.0..=1.0).contains(ratio));
        ratio.unwrap_or_else(|| {
            self.warn(NAME, &text, "it must be a number from 0 to 1; all traces are sent");
            1.0
        })
    }

    fn protocol(&mut self) -> Protocol {
        let Some((name, value)) = self.exporter_option("PROTOCOL") else { return Protocol::Grpc };
        match value.to_ascii_lowercase().as_str() {
            "grpc" => Protocol::Grpc,
            "http/protobuf" => Protocol::Http,
            "http/json" => {
                self.warn(&name, &value, "http/protobuf is used, at the same address");
                Protocol::Http
            }
            _ => {
                self.warn(&name, &value, "grpc is used");
                Protocol::Grpc
            }
        }
    }

    fn endpoint(&mut self, name: &str, text: &str, protocol: Protocol) -> Option<Uri> {
        let mut url = match (protocol, text.contains("://")) {
            (Protocol::Grpc, false) => {
                let insecure = self.exporter_option("INSECURE").map(|(name, _)| name);
                let scheme = if insecure.is_some_and(|name| self.is_true(&name)) { "http" } else { "https" };
                format!("{scheme}://{text}")
            }
            _ => text.to_owned(),
        };
        // The traces-specific variable is the full URL. The general variable is only a base URL, so append the path for
        // traces.
        if protocol == Protocol::Http && !name.contains("TRACES") {
            url = format!("{}/v1/traces", url.trim_end_matches('/'));
        }
        let is_usable = |uri: &Uri| matches!(uri.scheme_str(), Some("http" | "https")) && uri.host().is_some();
        let endpoint = url.parse().ok().filter(is_usable);
        if endpoint.is_none() {
            self.warn(name, text, "it must be a URL like http://127.0.0.1:4317; no traces are sent");
        }
        endpoint
    }

    fn timeout(&mut self) -> Duration {
        let Some((name, value)) = self.exporter_option("TIMEOUT") else { return DEFAULT_TIMEOUT };
        match value.parse::<u64>() {
            Ok(0) => MAX_TIMEOUT,
            Ok(milliseconds) => Duration::from_millis(milliseconds).min(MAX_TIMEOUT),
            Err(_) => {
                self.warn(&name, &value, "it must be a number of milliseconds; 10000 is used");
                DEFAULT_TIMEOUT
            }
        }
    }
}

/// Parses headers in W3C Baggage format: `key=value,key=value`, with percent-encoded values.
fn headers(text: &str) -> Vec<(String, String)> {
    let pairs = text.split(',').filter_map(|pair| pair.split_once('='));
    let pairs = pairs.map(|(key, value)| {
        (key.trim().to_owned(), percent_encoding::percent_decode_str(value.trim()).decode_utf8_lossy().into_owned())
    });
    pairs.filter(|(key, _)| !key.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENDPOINT: &str = "OTEL_EXPORTER_OTLP_ENDPOINT";

    /// Reads settings from `NAME=value` lines.
    fn read(text: &str) -> (Option<Settings>, usize) {
        let lines = || text.lines().filter_map(|line| line.trim().split_once('='));
        let variable = |name: &str| lines().find(|(known, _)| *known == name).map(|(_, value)| value.to_owned());
        let (settings, warnings) = Settings::read(variable);
        (settings, warnings.len())
    }

    #[test]
    fn tracing_is_off_without_endpoint() {
        for text in ["", "OTEL_TRACES_SAMPLER_ARG=x\nOTEL_SDK_DISABLED=yes", "OTEL_EXPORTER_OTLP_ENDPOINT= "] {
            assert_eq!(read(text), (None, 0), "{text:?}");
        }
    }

    #[test]
    fn invalid_values_are_ignored_with_warning() {
        // Each case has the additional variables, the sampling ratio and the number of warnings.
        for (text, sample_ratio, warnings) in [
            ("", Some(1.0), 0),
            ("OTEL_TRACES_SAMPLER_ARG=", Some(1.0), 0),
            ("OTEL_TRACES_SAMPLER_ARG=0.25", Some(0.25), 0),
            ("OTEL_TRACES_SAMPLER_ARG=1.5", Some(1.0), 1),
            ("OTEL_TRACES_SAMPLER_ARG=NaN", Some(1.0), 1),
            ("OTEL_TRACES_SAMPLER=traceidratio", Some(1.0), 0),
            ("OTEL_TRACES_SAMPLER=traceidratio\nOTEL_TRACES_SAMPLER_ARG=0.5", Some(0.5), 0),
            ("OTEL_TRACES_SAMPLER=parentbased_traceidratio\nOTEL_TRACES_SAMPLER_ARG=0.5", Some(0.5), 0),
            ("OTEL_TRACES_SAMPLER=parentbased_traceidratio\nOTEL_TRACES_SAMPLER_ARG=0", None, 0),
            ("OTEL_TRACES_SAMPLER=always_on\nOTEL_TRACES_SAMPLER_ARG=0", Some(1.0), 0),
            ("OTEL_TRACES_SAMPLER=parentbased_always_on", Some(1.0), 0),
            ("OTEL_TRACES_SAMPLER=always_off", None, 0),
            ("OTEL_TRACES_SAMPLER=parentbased_always_off", None, 0),
            ("OTEL_TRACES_SAMPLER=jaeger_remote\nOTEL_TRACES_SAMPLER_ARG=endpoint=x", Some(1.0), 1),
            ("OTEL_SDK_DISABLED=TRUE", None, 0),
            ("OTEL_SDK_DISABLED=false", Some(1.0), 0),
            ("OTEL_SDK_DISABLED=1", Some(1.0), 1),
            ("OTEL_TRACES_EXPORTER=none", None, 0),
            ("OTEL_TRACES_EXPORTER=console, otlp", Some(1.0), 0),
            ("OTEL_TRACES_EXPORTER=zipkin", Some(1.0), 1),
            ("OTEL_EXPORTER_OTLP_COMPRESSION=none", Some(1.0), 0),
            ("OTEL_EXPORTER_OTLP_COMPRESSION=gzip", Some(1.0), 1),
            ("OTEL_EXPORTER_OTLP_TIMEOUT=-1", Some(1.0), 1),
        ] {
            let (settings, found) = read(&format!("{ENDPOINT}=http://127.0.0.1:4317\n{text}"));
            assert_eq!((settings.map(|settings| settings.sample_ratio), found), (sample_ratio, warnings), "{text}");
        }
    }

    #[test]
    fn endpoint_url_depends_on_protocol() {
        use Protocol::{Grpc, Http};
        const HTTP: &str = "OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf";
        for (text, expected) in [
            ("OTEL_EXPORTER_OTLP_ENDPOINT=https://c:4317", Some((Grpc, "https://c:4317/"))),
            ("OTEL_EXPORTER_OTLP_ENDPOINT=c:4317", Some((Grpc, "https://c:4317/"))),
            ("OTEL_EXPORTER_OTLP_ENDPOINT=c:4317\nOTEL_EXPORTER_OTLP_INSECURE=true", Some((Grpc, "http://c:4317/"))),
            ("OTEL_EXPORTER_OTLP_ENDPOINT=http://c:4318", Some((Http, "http://c:4318/v1/traces"))),
            ("OTEL_EXPORTER_OTLP_ENDPOINT=http://c/mine/", Some((Http, "http://c/mine/v1/traces"))),
            ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=http://c:4318", Some((Http, "http://c:4318/"))),
            (
                "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=http://c/t\nOTEL_EXPORTER_OTLP_ENDPOINT=http://d",
                Some((Http, "http://c/t")),
            ),
            ("OTEL_EXPORTER_OTLP_ENDPOINT=c:4318", None),
            ("OTEL_EXPORTER_OTLP_ENDPOINT=ftp://c", None),
            ("OTEL_EXPORTER_OTLP_ENDPOINT=http://[c", None),
        ] {
            let is_grpc = matches!(expected, Some((Grpc, _)));
            let (settings, warnings) = read(&format!("{}\n{text}", if is_grpc { "" } else { HTTP }));
            let found = settings.map(|settings| (settings.protocol, settings.endpoint.to_string()));
            assert_eq!(found, expected.map(|(protocol, url)| (protocol, url.to_owned())), "{text}");
            assert_eq!(warnings, usize::from(expected.is_none()), "{text}");
        }
        for (protocol, expected, warnings) in
            [("grpc", Grpc, 0), ("HTTP/protobuf", Http, 0), ("http/json", Http, 1), ("x", Grpc, 1)]
        {
            let (settings, found) = read(&format!("{ENDPOINT}=http://c\nOTEL_EXPORTER_OTLP_PROTOCOL={protocol}"));
            assert_eq!((settings.unwrap().protocol, found), (expected, warnings), "{protocol}");
        }
    }

    #[test]
    fn headers_are_decoded() {
        let pairs = |text| headers(text).into_iter().map(|(key, value)| format!("{key}:{value}")).collect::<Vec<_>>();
        assert_eq!(pairs("api-key=a%20b, tenant = x=y ,,=z,w"), ["api-key:a b", "tenant:x=y"]);
        assert_eq!(pairs("a=100%,b=%zz,c=%+1,d=%C3%BC,e=%"), ["a:100%", "b:%zz", "c:%+1", "d:ü", "e:%"]);
    }
}
