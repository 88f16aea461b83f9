//! Learns which Secrets exist without receiving their values.
//!
//! Even the metadata of a Secret can contain its values, in the annotation that `kubectl apply` writes. So Squall asks
//! only for the table that `kubectl get secrets` prints, without the objects.

use serde_json::{Value, json};
use squall_api::Error;

/// The media type of a table. There is no fallback type, so a server without table support refuses the request instead
/// of sending whole Secrets.
pub const TABLE: &str = "application/json;as=Table;v=v1;g=meta.k8s.io";
pub const WITHOUT_OBJECTS: (&str, &str) = ("includeObject", "None");

/// Converts each row of a table to a Secret that has no data.
pub fn from_table(table: &Value, namespace: &str) -> Result<Vec<Value>, Error> {
    let column = |name: &str| {
        let mut columns = table["columnDefinitions"].as_array().into_iter().flatten();
        let found =
            columns.position(|column| column["name"].as_str().is_some_and(|own| own.eq_ignore_ascii_case(name)));
        found.ok_or_else(|| Error::internal("the server's response is not a table of Secrets"))
    };
    let (name, secret_type) = (column("name")?, column("type")?);
    let secret = |row: &Value| {
        let cells = &row["cells"];
        let created = column("age").ok().and_then(|age| creation_time(cells[age].as_str()?));
        json!({"metadata": {"creationTimestamp": created, "name": cells[name], "namespace": namespace}, "type": cells[secret_type]})
    };
    Ok(table["rows"].as_array().into_iter().flatten().map(secret).collect())
}

/// Converts an age like `5m3s` or `2y10d` to a time, which is only as exact as the age.
fn creation_time(age: &str) -> Option<String> {
    let units = [('s', 1), ('m', 60), ('h', 3_600), ('d', 86_400), ('y', 31_536_000)];
    let mut time = jiff::Timestamp::now().as_second();
    for part in age.split_inclusive(char::is_alphabetic) {
        let seconds = |(unit, seconds)| part.strip_suffix::<char>(unit)?.parse::<i64>().ok()?.checked_mul(seconds);
        time = time.checked_sub(units.into_iter().find_map(seconds)?)?;
    }
    Some(jiff::Timestamp::from_second(time).ok()?.to_string())
}
