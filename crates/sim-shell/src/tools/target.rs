//! The host and port that a command connects to.

/// A host and a port.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Target {
    /// A name or an address.
    pub host: String,
    /// The port.
    pub port: u16,
}

impl Target {
    /// Creates a target. The host defaults to `localhost`.
    pub fn new(host: Option<&str>, port: u16) -> Self {
        Self { host: host.filter(|host| !host.is_empty()).unwrap_or("localhost").to_owned(), port }
    }

    /// Parses `db`, `db:5432` or `scheme://user:password@db:5432/path`. If the text is a comma-separated list, only the
    /// first entry is used.
    pub fn parse(text: &str, default_port: u16) -> Self {
        let (scheme, rest) = text.split_once("://").unwrap_or(("", text));
        let authority = rest.split(['/', '?', ',']).next().unwrap_or(rest);
        let authority = authority.rsplit_once('@').map_or(authority, |(_, host)| host);
        let (host, port) =
            authority.split_once(':').map_or((authority, None), |(host, port)| (host, port.parse().ok()));
        let scheme_port = match scheme {
            "http" => 80,
            "https" => 443,
            _ => default_port,
        };
        Self::new(Some(host), port.unwrap_or(scheme_port))
    }
}

impl std::fmt::Display for Target {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}", self.host, self.port)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn target_is_parsed_from_host_or_url() {
        for (text, expected) in [
            ("db", "db:7"),
            ("db:5432", "db:5432"),
            ("http://web/x?y=z:9", "web:80"),
            ("https://web:8443", "web:8443"),
            ("postgresql://me:pass@db.shop:6000/x", "db.shop:6000"),
            ("kafka-0:9092,kafka-1:9092", "kafka-0:9092"),
            ("", "localhost:7"),
        ] {
            assert_eq!(Target::parse(text, 7).to_string(), expected, "{text}");
        }
    }
}
