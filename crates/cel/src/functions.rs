//! The functions that rules can call, with their overloads: the standard CEL functions and the Kubernetes libraries
//! (`k8s.io/apiserver/pkg/cel/environment`, as of 1.36).

use std::collections::BTreeMap;
use std::sync::LazyLock;

use crate::types::Type;

/// One signature of a function.
#[derive(Debug, Clone)]
pub struct Overload {
    /// The signature as written in `FUNCTIONS`, for example `size(string) -> int`. Cost calculations use it to identify
    /// the overload.
    pub text: &'static str,
    /// Whether the overload is a method, as in `x.f()`.
    pub is_member: bool,
    /// The argument types. A type variable matches any single type.
    pub args: Vec<Type>,
    /// The result type.
    pub result: Type,
}

/// Returns the overloads of a function; `None` if there is no such function.
pub fn find(name: &str) -> Option<&'static [Overload]> {
    static TABLE: LazyLock<BTreeMap<&str, Vec<Overload>>> = LazyLock::new(table);
    TABLE.get(name).map(Vec::as_slice)
}

/// The Kubernetes library types, as `(name in signatures, name in error messages)`.
pub const LIBRARY_TYPES: [(&str, &str); 12] = [
    ("Quantity", "kubernetes.Quantity"),
    ("URL", "kubernetes.URL"),
    ("IP", "net.IP"),
    ("CIDR", "net.CIDR"),
    ("Semver", "kubernetes.Semver"),
    ("Format", "kubernetes.NamedFormat"),
    ("Any", "any"),
    ("Authorizer", "kubernetes.authorization.Authorizer"),
    ("PathCheck", "kubernetes.authorization.PathCheck"),
    ("GroupCheck", "kubernetes.authorization.GroupCheck"),
    ("ResourceCheck", "kubernetes.authorization.ResourceCheck"),
    ("Decision", "kubernetes.authorization.Decision"),
];

/// The types that can be ordered and sorted.
const COMPARABLE: [&str; 8] = ["int", "uint", "double", "bool", "duration", "timestamp", "string", "bytes"];

fn table() -> BTreeMap<&'static str, Vec<Overload>> {
    let mut table: BTreeMap<&str, Vec<Overload>> = BTreeMap::new();
    let mut add = |text: &'static str| {
        if let Some((name, overload)) = parse(text) {
            table.entry(name).or_default().push(overload);
        }
    };
    FUNCTIONS.lines().map(str::trim).filter(|line| !line.is_empty()).for_each(&mut add);
    for kind in COMPARABLE {
        for operator in ["_<_", "_<=_", "_>_", "_>=_"] {
            add(leak(format!("{operator}({kind}, {kind}) -> bool")));
        }
    }
    for (one, other) in
        [("int", "uint"), ("int", "double"), ("uint", "int"), ("uint", "double"), ("double", "int"), ("double", "uint")]
    {
        for operator in ["_<_", "_<=_", "_>_", "_>=_"] {
            add(leak(format!("{operator}({one}, {other}) -> bool")));
        }
    }
    for kind in COMPARABLE {
        add(leak(format!("list<{kind}>.isSorted() -> bool")));
        add(leak(format!("list<{kind}>.max() -> {kind}")));
        add(leak(format!("list<{kind}>.min() -> {kind}")));
        add(leak(format!("list<{kind}>.sort() -> list<{kind}>")));
    }
    for kind in ["int", "uint", "double", "duration"] {
        add(leak(format!("list<{kind}>.sum() -> {kind}")));
    }
    for getter in [
        "getFullYear",
        "getMonth",
        "getDayOfYear",
        "getDayOfMonth",
        "getDate",
        "getDayOfWeek",
        "getHours",
        "getMinutes",
        "getSeconds",
        "getMilliseconds",
    ] {
        add(leak(format!("timestamp.{getter}() -> int")));
        add(leak(format!("timestamp.{getter}(string) -> int")));
    }
    for getter in ["getHours", "getMinutes", "getSeconds", "getMilliseconds"] {
        add(leak(format!("duration.{getter}() -> int")));
    }
    for format in [
        "dns1123Label",
        "dns1123Subdomain",
        "dns1035Label",
        "qualifiedName",
        "dns1123LabelPrefix",
        "dns1123SubdomainPrefix",
        "dns1035LabelPrefix",
        "labelValue",
        "uri",
        "uuid",
        "byte",
        "date",
        "datetime",
    ] {
        add(leak(format!("format.{format}() -> Format")));
    }
    table
}

/// Leaks a signature to get a `'static` string. The leak is bounded, because the table is built only once per process.
fn leak(text: String) -> &'static str {
    Box::leak(text.into_boxed_str())
}

/// Function namespaces. A dot after one of these names does not start a method call.
const NAMESPACES: [&str; 7] = ["sets", "optional", "lists", "strings", "format", "ip", "jsonpatch"];

/// Parses a signature: `name(args) -> result` or `target.name(args) -> result`.
fn parse(text: &'static str) -> Option<(&'static str, Overload)> {
    let (left, result) = text.split_once(" -> ")?;
    let (name, args) = left.split_once('(')?;
    let args = args.strip_suffix(')')?;
    let (target, name) = match name.split_once('.') {
        Some((target, method)) if !NAMESPACES.contains(&target) => (Some(target), method),
        _ => (None, name),
    };
    let types = target.into_iter().chain(split(args)).map(parse_type).collect();
    Some((name, Overload { text, is_member: target.is_some(), args: types, result: parse_type(result) }))
}

/// Splits at commas outside of `<>`.
fn split(text: &'static str) -> Vec<&'static str> {
    let mut depth = 0_i32;
    let parts = text.split(move |c: char| {
        depth = depth.saturating_add(i32::from(c == '<')).saturating_sub(i32::from(c == '>'));
        c == ',' && depth == 0
    });
    parts.map(str::trim).filter(|part| !part.is_empty()).collect()
}

fn parse_type(text: &'static str) -> Type {
    let inside = |name: &str| text.strip_prefix(name)?.strip_prefix('<')?.strip_suffix('>');
    if let Some(element) = inside("list") {
        return Type::list(parse_type(element));
    }
    if let Some(inner) = inside("opt") {
        return Type::optional(parse_type(inner));
    }
    if let Some(both) = inside("map")
        && let [key, value] = split(both).as_slice()
    {
        return Type::map(parse_type(key), parse_type(value));
    }
    match text {
        "A" | "K" => Type::Variable(0),
        "V" => Type::Variable(1),
        "dyn" => Type::Dyn,
        "null" => Type::Null,
        "bool" => Type::Bool,
        "int" => Type::Int,
        "uint" => Type::Uint,
        "double" => Type::Double,
        "string" => Type::String,
        "bytes" => Type::Bytes,
        "duration" => Type::Duration,
        "timestamp" => Type::Timestamp,
        "type" => Type::Metatype,
        name => {
            LIBRARY_TYPES.iter().find(|(known, _)| *known == name).map_or(Type::Error, |(_, name)| Type::Library(name))
        }
    }
}

/// The function signatures, one overload per line.
const FUNCTIONS: &str = "
jsonpatch.escapeKey(string) -> string
_?_:_(bool, A, A) -> A
!_(bool) -> bool
@in(A, list<A>) -> bool
@in(K, map<K, V>) -> bool
_==_(A, A) -> bool
_!=_(A, A) -> bool
_+_(int, int) -> int
_+_(uint, uint) -> uint
_+_(double, double) -> double
_+_(string, string) -> string
_+_(bytes, bytes) -> bytes
_+_(list<A>, list<A>) -> list<A>
_+_(duration, duration) -> duration
_+_(duration, timestamp) -> timestamp
_+_(timestamp, duration) -> timestamp
_-_(int, int) -> int
_-_(uint, uint) -> uint
_-_(double, double) -> double
_-_(duration, duration) -> duration
_-_(timestamp, duration) -> timestamp
_-_(timestamp, timestamp) -> duration
_*_(int, int) -> int
_*_(uint, uint) -> uint
_*_(double, double) -> double
_/_(int, int) -> int
_/_(uint, uint) -> uint
_/_(double, double) -> double
_%_(int, int) -> int
_%_(uint, uint) -> uint
-_(int) -> int
-_(double) -> double
_[_](list<A>, int) -> A
_[_](map<K, V>, K) -> V
_[_](opt<list<A>>, int) -> opt<A>
_[_](opt<map<K, V>>, K) -> opt<V>
_[?_](list<A>, int) -> opt<A>
_[?_](opt<list<A>>, int) -> opt<A>
_[?_](map<K, V>, K) -> opt<V>
_[?_](opt<map<K, V>>, K) -> opt<V>
size(string) -> int
size(bytes) -> int
size(list<A>) -> int
size(map<K, V>) -> int
string.size() -> int
bytes.size() -> int
list<A>.size() -> int
map<K, V>.size() -> int
type(A) -> type
dyn(A) -> dyn
bool(bool) -> bool
bool(string) -> bool
int(int) -> int
int(uint) -> int
int(double) -> int
int(string) -> int
int(duration) -> int
int(timestamp) -> int
uint(uint) -> uint
uint(int) -> uint
uint(double) -> uint
uint(string) -> uint
double(double) -> double
double(int) -> double
double(uint) -> double
double(string) -> double
string(string) -> string
string(bool) -> string
string(int) -> string
string(uint) -> string
string(double) -> string
string(bytes) -> string
string(duration) -> string
string(timestamp) -> string
string(IP) -> string
string(CIDR) -> string
bytes(bytes) -> bytes
bytes(string) -> bytes
duration(duration) -> duration
duration(string) -> duration
duration(int) -> duration
timestamp(timestamp) -> timestamp
timestamp(string) -> timestamp
timestamp(int) -> timestamp
matches(string, string) -> bool
string.matches(string) -> bool
string.contains(string) -> bool
string.startsWith(string) -> bool
string.endsWith(string) -> bool
string.charAt(int) -> string
string.indexOf(string) -> int
string.indexOf(string, int) -> int
string.lastIndexOf(string) -> int
string.lastIndexOf(string, int) -> int
string.lowerAscii() -> string
string.upperAscii() -> string
string.replace(string, string) -> string
string.replace(string, string, int) -> string
string.split(string) -> list<string>
string.split(string, int) -> list<string>
string.substring(int) -> string
string.substring(int, int) -> string
string.trim() -> string
string.format(list<dyn>) -> string
strings.quote(string) -> string
list<string>.join() -> string
list<string>.join(string) -> string
string.find(string) -> string
string.findAll(string) -> list<string>
string.findAll(string, int) -> list<string>
list<A>.indexOf(A) -> int
list<A>.lastIndexOf(A) -> int
list<A>.slice(int, int) -> list<A>
list<list<A>>.flatten() -> list<A>
list<dyn>.flatten(int) -> list<dyn>
list<A>.reverse() -> list<A>
list<A>.distinct() -> list<A>
list<A>.first() -> opt<A>
list<A>.last() -> opt<A>
lists.range(int) -> list<int>
sets.contains(list<A>, list<A>) -> bool
sets.equivalent(list<A>, list<A>) -> bool
sets.intersects(list<A>, list<A>) -> bool
optional.of(A) -> opt<A>
optional.ofNonZeroValue(A) -> opt<A>
optional.none() -> opt<A>
opt<A>.hasValue() -> bool
opt<A>.value() -> A
opt<A>.or(opt<A>) -> opt<A>
opt<A>.orValue(A) -> A
optional.unwrap(list<opt<A>>) -> list<A>
list<opt<A>>.unwrapOpt() -> list<A>
url(string) -> URL
isURL(string) -> bool
URL.getScheme() -> string
URL.getHost() -> string
URL.getHostname() -> string
URL.getPort() -> string
URL.getEscapedPath() -> string
URL.getQuery() -> map<string, list<string>>
quantity(string) -> Quantity
isQuantity(string) -> bool
sign(Quantity) -> int
Quantity.isGreaterThan(Quantity) -> bool
Quantity.isLessThan(Quantity) -> bool
Quantity.compareTo(Quantity) -> int
Quantity.asApproximateFloat() -> double
Quantity.asInteger() -> int
Quantity.isInteger() -> bool
Quantity.add(Quantity) -> Quantity
Quantity.add(int) -> Quantity
Quantity.sub(Quantity) -> Quantity
Quantity.sub(int) -> Quantity
ip(string) -> IP
isIP(string) -> bool
ip.isCanonical(string) -> bool
IP.family() -> int
IP.isUnspecified() -> bool
IP.isLoopback() -> bool
IP.isLinkLocalMulticast() -> bool
IP.isLinkLocalUnicast() -> bool
IP.isGlobalUnicast() -> bool
cidr(string) -> CIDR
isCIDR(string) -> bool
CIDR.containsIP(string) -> bool
CIDR.containsIP(IP) -> bool
CIDR.containsCIDR(string) -> bool
CIDR.containsCIDR(CIDR) -> bool
CIDR.ip() -> IP
CIDR.prefixLength() -> int
CIDR.masked() -> CIDR
semver(string) -> Semver
semver(string, bool) -> Semver
isSemver(string) -> bool
isSemver(string, bool) -> bool
Semver.isGreaterThan(Semver) -> bool
Semver.isLessThan(Semver) -> bool
Semver.compareTo(Semver) -> int
Semver.major() -> int
Semver.minor() -> int
Semver.patch() -> int
Authorizer.path(string) -> PathCheck
Authorizer.group(string) -> GroupCheck
Authorizer.serviceAccount(string, string) -> Authorizer
GroupCheck.resource(string) -> ResourceCheck
ResourceCheck.subresource(string) -> ResourceCheck
ResourceCheck.namespace(string) -> ResourceCheck
ResourceCheck.name(string) -> ResourceCheck
ResourceCheck.fieldSelector(string) -> ResourceCheck
ResourceCheck.labelSelector(string) -> ResourceCheck
PathCheck.check(string) -> Decision
ResourceCheck.check(string) -> Decision
Decision.allowed() -> bool
Decision.reason() -> string
Decision.errored() -> bool
Decision.error() -> string
format.named(string) -> opt<Format>
Format.validate(string) -> opt<list<string>>
";

#[cfg(test)]
mod tests {
    use crate::functions::*;

    #[test]
    fn every_signature_in_table_parses() {
        for line in FUNCTIONS.lines().filter(|line| !line.is_empty()) {
            let (name, overload) = parse(line).unwrap_or_else(|| panic!("{line}"));
            assert!(find(name).is_some_and(|found| found.iter().any(|known| known.text == line)), "{line}");
            let is_known = |kind: &Type| !matches!(kind, Type::Error);
            assert!(overload.args.iter().all(is_known) && is_known(&overload.result), "{line}");
        }
        assert!(find("containsIP").unwrap().iter().all(|overload| overload.is_member));
        assert!(!find("sets.contains").unwrap().iter().any(|overload| overload.is_member));
    }
}
