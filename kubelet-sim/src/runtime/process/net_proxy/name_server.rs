//! The cluster DNS server, which follows the Kubernetes DNS-Based Service Discovery specification. It does not resolve
//! names outside the cluster.

use std::net::Ipv4Addr;

use simple_dns::rdata::{A, CNAME, PTR, RData, SRV};
use simple_dns::{CLASS, Name, Packet, PacketFlag, QTYPE, RCODE, ResourceRecord, TYPE};
use squall_platform::net::TcpStream;
use squall_proto::squall::cri::v1 as cri;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::runtime::network::Network;

const SERVICE_SUFFIX: &str = ".svc.cluster.local";
/// The TTL of records in seconds, which is the CoreDNS default.
const TTL_SECONDS: u32 = 5;
/// The maximum size of a response over UDP.
pub const MAX_UDP_BYTES: usize = 512;

/// Responds to the queries on a TCP connection until it closes.
pub async fn serve_tcp(mut stream: TcpStream, network: &Network) -> std::io::Result<()> {
    loop {
        let mut query = vec![0; stream.read_u16().await?.into()];
        stream.read_exact(&mut query).await?;
        let Some(response) = respond(&query, &network.table().names, u16::MAX.into()) else { return Ok(()) };
        let length = u16::try_from(response.len()).unwrap_or(u16::MAX);
        stream.write_all(&[&length.to_be_bytes()[..], &response].concat()).await?;
    }
}

/// Builds a response of at most `max_bytes` bytes. Returns `None` if the message is not a query.
pub fn respond(query: &[u8], names: &[cri::HostName], max_bytes: usize) -> Option<Vec<u8>> {
    let query = Packet::parse(query).ok().filter(|query| !query.has_flags(PacketFlag::RESPONSE))?;
    let question = query.questions.first()?;
    let mut reply = Packet::new_reply(query.id());
    reply.set_flags(PacketFlag::AUTHORITATIVE_ANSWER | PacketFlag::RECURSION_AVAILABLE);
    if query.has_flags(PacketFlag::RECURSION_DESIRED) {
        reply.set_flags(PacketFlag::RECURSION_DESIRED);
    }
    reply.questions.push(question.clone());
    let direct = records(&question.qname.to_string().to_ascii_lowercase(), names);
    if direct.is_empty() {
        *reply.rcode_mut() = RCODE::NameError;
    }
    let mut found = Vec::new();
    for data in direct {
        found.push((question.qname.clone(), data.clone()));
        if let RData::CNAME(CNAME(other)) = data.clone() {
            let target_records = records(&other.to_string(), names).into_iter();
            found.extend(target_records.filter(|data| data.type_code() == TYPE::A).map(|data| (other.clone(), data)));
        }
    }
    let is_requested = |kind: TYPE| kind == TYPE::CNAME || [QTYPE::TYPE(kind), QTYPE::ANY].contains(&question.qtype);
    let requested = found.into_iter().filter(|(_, data)| is_requested(data.type_code()));
    reply.answers.extend(requested.map(|(name, data)| ResourceRecord::new(name, CLASS::IN, TTL_SECONDS, data)));
    let complete = reply.build_bytes_vec_compressed().ok().filter(|bytes| bytes.len() <= max_bytes);
    complete.or_else(|| {
        reply.answers.clear();
        reply.set_flags(PacketFlag::TRUNCATION);
        reply.build_bytes_vec().ok()
    })
}

/// Returns all records of a name.
fn records(name: &str, names: &[cri::HostName]) -> Vec<RData<'static>> {
    let address = |address: Ipv4Addr| RData::A(A { address: address.into() });
    if let Some(backwards) = name.strip_suffix(".in-addr.arpa") {
        let ip = backwards.rsplit('.').collect::<Vec<_>>().join(".");
        // A pod's record follows its Service's record, so the last match is the most specific.
        let entry = names.iter().rfind(|entry| entry.addresses.contains(&ip));
        return entry.map(|entry| RData::PTR(PTR(fqdn(&entry.name)))).into_iter().collect();
    }
    if let Some((dashed, _)) = name.strip_suffix(".pod.cluster.local").and_then(|name| name.split_once('.')) {
        return dashed.replace('-', ".").parse().map(address).into_iter().collect();
    }
    let Some(short) = name.strip_suffix(SERVICE_SUFFIX) else { return Vec::new() };
    if short.starts_with('_') {
        return srv_records(short, names).unwrap_or_default();
    }
    let texts = names.iter().filter(|entry| entry.name == short).flat_map(|entry| &entry.addresses);
    let alias = |host: &str| RData::CNAME(CNAME(Name::new_unchecked(host).into_owned()));
    texts.map(|text| text.parse().map_or_else(|_| alias(text), address)).collect()
}

/// Returns the SRV records of a name such as `_http._tcp.web.default`: one for the Service, or one per pod if the
/// Service is headless.
fn srv_records(name: &str, names: &[cri::HostName]) -> Option<Vec<RData<'static>>> {
    let (dot, _) = name.match_indices('.').nth(1)?;
    let (port, dotted) = name.split_at(dot);
    let service = names.iter().find(|entry| dotted.strip_prefix('.') == Some(&entry.name))?;
    let port = u16::try_from(*service.ports.get(port)?).ok()?;
    let mut hosts: Vec<_> = names.iter().filter(|entry| entry.name.ends_with(dotted)).collect();
    if hosts.is_empty() && !service.addresses.is_empty() {
        hosts.push(service);
    }
    Some(
        hosts.iter().map(|host| RData::SRV(SRV { priority: 0, weight: 100, port, target: fqdn(&host.name) })).collect(),
    )
}

fn fqdn(name: &str) -> Name<'static> {
    Name::new_unchecked(&format!("{name}{SERVICE_SUFFIX}")).into_owned()
}

#[cfg(test)]
mod tests {
    use simple_dns::Question;

    use super::*;

    fn lookup(name: &str, kind: TYPE, max_bytes: usize) -> String {
        let entry = |name: &str, addresses: &[&str]| cri::HostName {
            name: name.to_owned(),
            addresses: addresses.iter().map(|address| (*address).to_owned()).collect(),
            ports: [("_http._tcp".to_owned(), 80)].into(),
        };
        let names = [
            entry("web.shop", &["127.64.0.9"]),
            entry("db.shop", &["127.64.64.2", "127.64.65.2"]),
            entry("db-0.db.shop", &["127.64.64.2"]),
            entry("none.shop", &[]),
            entry("old.shop", &["web.shop.svc.cluster.local"]),
        ];
        let mut query = Packet::new_query(7);
        query.questions.push(Question::new(Name::new_unchecked(name), kind.into(), CLASS::IN.into(), false));
        let bytes = respond(&query.build_bytes_vec().unwrap(), &names, max_bytes).unwrap();
        assert_eq!(respond(&bytes, &names, max_bytes), None, "a response is not a query");
        let reply = Packet::parse(&bytes).unwrap();
        let texts = reply.answers.iter().map(|record| match &record.rdata {
            RData::A(a) => Ipv4Addr::from(a.address).to_string(),
            RData::CNAME(CNAME(name)) | RData::PTR(PTR(name)) => name.to_string(),
            RData::SRV(srv) => format!("{}:{}", srv.target, srv.port),
            other => panic!("{other:?}"),
        });
        match reply.rcode() {
            RCODE::NameError => "missing".to_owned(),
            _ if reply.has_flags(PacketFlag::TRUNCATION) => "too long".to_owned(),
            _ => texts.collect::<Vec<_>>().join(" ").replace(SERVICE_SUFFIX, "~"),
        }
    }

    #[test]
    fn records_follow_kubernetes_dns_spec() {
        for (name, kind, expected) in [
            ("Web.shop~", TYPE::A, "127.64.0.9"),
            ("web.shop~", TYPE::AAAA, ""),
            ("db.shop~", TYPE::A, "127.64.64.2 127.64.65.2"),
            ("db-0.db.shop~", TYPE::A, "127.64.64.2"),
            ("none.shop~", TYPE::A, "missing"),
            ("old.shop~", TYPE::A, "web.shop~ 127.64.0.9"),
            ("_http._tcp.web.shop~", TYPE::SRV, "web.shop~:80"),
            ("_http._tcp.db.shop~", TYPE::SRV, "db-0.db.shop~:80"),
            ("_grpc._tcp.web.shop~", TYPE::SRV, "missing"),
            ("2.64.64.127.in-addr.arpa", TYPE::PTR, "db-0.db.shop~"),
            ("127-64-64-7.shop.pod.cluster.local", TYPE::A, "127.64.64.7"),
            ("web.shop", TYPE::A, "missing"),
            ("example.com", TYPE::A, "missing"),
        ] {
            assert_eq!(lookup(&name.replace('~', SERVICE_SUFFIX), kind, MAX_UDP_BYTES), expected, "{name}");
        }
        assert_eq!(lookup("db.shop.svc.cluster.local", TYPE::A, 60), "too long");
    }
}
