//! Database and queue clients, such as `pg_isready`, `redis-cli ping` and `mysqladmin ping`. A database counts as ready
//! as soon as its port accepts connections.

use super::Call;
use super::options::Options;
use super::target::Target;
use crate::network::Connection;
use crate::value::Outcome;

/// The description of a client command.
struct Client {
    names: &'static [&'static str],
    /// The options that take a value.
    value_options: &'static str,
    /// The options and environment variables that specify the host.
    host: &'static [&'static str],
    /// The options and environment variables that specify the port.
    port: &'static [&'static str],
    default_port: u16,
    kind: Kind,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    PgIsready,
    Psql,
    Redis,
    MysqlAdmin,
    Mysql,
    Mongo,
    Kafka,
}

const CLIENTS: [Client; 7] = [
    Client {
        names: &["pg_isready"],
        value_options: "d h p t U dbname host port timeout username",
        host: &["h", "host", "PGHOST"],
        port: &["p", "port", "PGPORT"],
        default_port: 5432,
        kind: Kind::PgIsready,
    },
    Client {
        names: &["psql"],
        value_options: "c d f F h L o p P R T U v command dbname file host port set username variable",
        host: &["h", "host", "PGHOST"],
        port: &["p", "port", "PGPORT"],
        default_port: 5432,
        kind: Kind::Psql,
    },
    Client {
        names: &["redis-cli", "valkey-cli", "keydb-cli"],
        value_options: "a h i n p r s t u X cacert cert key pass user",
        host: &["h", "u"],
        port: &["p"],
        default_port: 6379,
        kind: Kind::Redis,
    },
    Client {
        names: &["mysqladmin", "mariadb-admin"],
        value_options: "h i P p? u w? connect-timeout host port protocol socket user",
        host: &["h", "host", "MYSQL_HOST"],
        port: &["P", "port", "MYSQL_TCP_PORT"],
        default_port: 3306,
        kind: Kind::MysqlAdmin,
    },
    Client {
        names: &["mysql", "mariadb"],
        value_options: "D e h P p? u connect-timeout database execute host port protocol socket user",
        host: &["h", "host", "MYSQL_HOST"],
        port: &["P", "port", "MYSQL_TCP_PORT"],
        default_port: 3306,
        kind: Kind::Mysql,
    },
    Client {
        names: &["mongosh", "mongo"],
        value_options: "p u authenticationDatabase eval host password port tlsCAFile username",
        host: &["host"],
        port: &["port"],
        default_port: 27017,
        kind: Kind::Mongo,
    },
    Client {
        names: &["kafka-topics", "kafka-topics.sh", "kafka-broker-api-versions", "kafka-broker-api-versions.sh"],
        value_options: "bootstrap-server command-config topic",
        host: &["bootstrap-server"],
        port: &[],
        default_port: 9092,
        kind: Kind::Kafka,
    },
];

/// Returns whether a command is a database client.
pub fn is_client(name: &str) -> bool {
    CLIENTS.iter().any(|client| client.names.contains(&name))
}

/// Runs a database client.
pub async fn run(call: &Call<'_>) -> Outcome {
    let name = call.name();
    let Some(client) = CLIENTS.iter().find(|client| client.names.contains(&name)) else { return call.assume() };
    let options = Options::parse(call.arguments(), client.value_options);
    let setting = |names: &[&str]| {
        let is_variable = |name: &&&str| name.contains('_') || name.starts_with("PG");
        let variable = || names.iter().filter(is_variable).find_map(|name| Some(call.variables.get(name)?.text));
        options.get(names).map(str::to_owned).or_else(variable)
    };
    let port = setting(client.port).and_then(|port| port.parse().ok()).unwrap_or(client.default_port);
    // Some clients take the whole address as a URL.
    let address = options.operands.iter().find(|word| word.contains("://")).map(|word| (*word).to_owned());
    let target = Target::parse(&address.or_else(|| setting(client.host)).unwrap_or_default(), port);
    let connection = call.connect(&target, options.get(&["t", "timeout", "connect-timeout"])).await;
    match connection {
        Connection::Open(..) => client.success(call, &target, &options),
        Connection::Outside => call.assume(),
        failed => client.failure(call, &target, &options, &failed),
    }
}

impl Client {
    fn success(&self, call: &Call<'_>, target: &Target, options: &Options<'_>) -> Outcome {
        match self.kind {
            Kind::PgIsready if options.has(&["q", "quiet"]) => {}
            Kind::PgIsready => call.print(&format!("{target} - accepting connections\n")),
            Kind::Redis if options.operands.iter().any(|word| word.eq_ignore_ascii_case("ping")) => {
                call.print("PONG\n");
            }
            Kind::MysqlAdmin if options.operands.contains(&"ping") => call.print("mysqld is alive\n"),
            // The database is reachable, but its data is not simulated, so the output of the query is unknown.
            _ => call.streams.output.mark_unknown(),
        }
        Outcome::from_code(0)
    }

    fn failure(&self, call: &Call<'_>, target: &Target, options: &Options<'_>, failed: &Connection) -> Outcome {
        let Target { host, port } = target;
        let (reason, number, address) = match failed {
            Connection::Refused(address) => ("Connection refused", 111, address.ip().to_string()),
            Connection::TimedOut(address) => ("Connection timed out", 110, address.ip().to_string()),
            _ => ("Name or service not known", -2, String::new()),
        };
        let is_unknown = address.is_empty();
        match self.kind {
            Kind::PgIsready => {
                if !options.has(&["q", "quiet"]) {
                    call.print(&format!("{target} - no response\n"));
                }
                Outcome::from_code(2)
            }
            Kind::Psql if is_unknown => {
                call.fail(2, &format!("psql: error: could not translate host name \"{host}\" to address: {reason}"))
            }
            Kind::Psql => call.fail(
                2,
                &format!(
                    "psql: error: connection to server at \"{host}\" ({address}), port {port} failed: {reason}\n\
                     \tIs the server running on that host and accepting TCP/IP connections?"
                ),
            ),
            Kind::Redis => call.fail(1, &format!("Could not connect to Redis at {target}: {reason}")),
            Kind::MysqlAdmin if options.has(&["s", "silent"]) => Outcome::from_code(1),
            Kind::MysqlAdmin => call.fail(
                1,
                &format!(
                    "mysqladmin: connect to server at '{host}' failed\n\
                     error: 'Can't connect to MySQL server on '{target}' ({number})'\n\
                     Check that mysqld is running on {host} and that the port is {port}."
                ),
            ),
            Kind::Mysql if is_unknown => {
                call.fail(1, &format!("ERROR 2005 (HY000): Unknown MySQL server host '{host}' ({number})"))
            }
            Kind::Mysql => {
                call.fail(1, &format!("ERROR 2003 (HY000): Can't connect to MySQL server on '{target}' ({number})"))
            }
            Kind::Mongo if is_unknown => call.fail(1, &format!("MongoNetworkError: getaddrinfo ENOTFOUND {host}")),
            Kind::Mongo => call.fail(1, &format!("MongoNetworkError: connect ECONNREFUSED {address}:{port}")),
            Kind::Kafka => call.fail(
                1,
                &format!("WARN Connection to node -1 ({target}) could not be established. Node may not be available."),
            ),
        }
    }
}
