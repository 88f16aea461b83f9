//! A list of many objects goes on at its revision, however much changes between two of its pages.

use futures_util::{StreamExt, TryStreamExt, stream};
use serde_json::{Value, json};
use squall_api::core::v1::ConfigMap;
use squall_client::Api;
use squall_tests::{Lab, Rest};

#[tokio::test]
async fn a_long_list_outlasts_the_history() {
    let lab = Lab::of(1, 1, 0).await.unwrap();
    let maps: Api<ConfigMap> = Api::new(lab.client.writing_together(), "default");
    let created = stream::iter(0..5_000).map(|number| {
        let mut map = ConfigMap::default();
        map.metadata.name = format!("a-{number:04}");
        maps.create(map)
    });
    created.buffer_unordered(128).try_collect::<Vec<_>>().await.unwrap();
    let rest = Rest::of(&lab).unwrap();
    let page = async |query: String| {
        let path = format!("/api/v1/namespaces/default/configmaps?limit=2&{query}");
        rest.send("GET", &path, "application/json", &Value::Null).await.unwrap()
    };
    let first = page(String::new()).await.1["metadata"].clone();
    for number in 0..12 {
        maps.patch("a-0002", &json!({"data": {"n": number.to_string(), "large": "x".repeat(900_000)}})).await.unwrap();
    }
    let [revision, token] = ["resourceVersion", "continue"].map(|field| first[field].as_str().unwrap());
    assert_eq!(page(format!("resourceVersion={revision}")).await.0, 410, "the history has moved on");
    let (code, second) = page(format!("continue={token}")).await;
    assert_eq!((code, &second["metadata"]["resourceVersion"]), (200, &json!(revision)));
    assert_eq!(
        (&second["items"][0]["metadata"]["name"], &second["items"][0]["data"]),
        (&json!("a-0002"), &Value::Null)
    );
    assert_eq!(second["metadata"]["remainingItemCount"], first["remainingItemCount"].as_u64().unwrap() - 2);
}
