//! Tests the documented behavior of server-side apply. Each test case runs once for each [`Shape`], which is a sample
//! field such as a map key or an atomic list.

use serde_json::{Value, json};
use squall_proto::meta::v1::Time;

use super::{Conflict, Manager, OnConflict, applied, updated};
use crate::kinds::{Kind, Object};

/// A field, its location, and two values for it.
struct Shape {
    name: &'static str,
    kind: Kind,
    /// Two configurations that differ only in the value of the field.
    one: Value,
    other: Value,
    /// The JSON pointer to the field.
    pointer: &'static str,
    /// The field's path in a conflict message.
    path: &'static str,
}

fn in_container(field: &Value) -> Value {
    let mut container = json!({"name": "c"});
    container.as_object_mut().unwrap().extend(field.as_object().unwrap().clone());
    json!({"spec": {"template": {"spec": {"containers": [container]}}}})
}

fn shape(name: &'static str, paths: [&'static str; 2], values: [Value; 2]) -> Shape {
    let [pointer, path] = paths;
    let [one, other] = values;
    Shape { name, kind: Kind::Deployment, one, other, pointer, path }
}

fn container_shape(name: &'static str, paths: [&'static str; 2], values: [Value; 2]) -> Shape {
    shape(name, paths, values.map(|field| in_container(&field)))
}

/// Returns a sample field for each kind of ownership: a scalar, a map key, a field of a list item, an atomic map, an
/// atomic struct and an atomic list.
fn shapes() -> Vec<Shape> {
    [granular(), atomic(), in_elements(), of_other_kinds()].into_iter().flatten().collect()
}

/// Returns fields that are owned individually.
fn granular() -> Vec<Shape> {
    vec![
        shape(
            "a number",
            ["/spec/replicas", ".spec.replicas"],
            [json!({"spec": {"replicas": 3}}), json!({"spec": {"replicas": 5}})],
        ),
        shape(
            "a label",
            ["/metadata/labels/a", ".metadata.labels.a"],
            [json!({"metadata": {"labels": {"a": "1"}}}), json!({"metadata": {"labels": {"a": "2"}}})],
        ),
        shape(
            "an annotation",
            ["/metadata/annotations/a", ".metadata.annotations.a"],
            [json!({"metadata": {"annotations": {"a": "1"}}}), json!({"metadata": {"annotations": {"a": "2"}}})],
        ),
        shape(
            "a field of a struct",
            ["/spec/strategy/type", ".spec.strategy.type"],
            [
                json!({"spec": {"strategy": {"type": "Recreate"}}}),
                json!({"spec": {"strategy": {"type": "RollingUpdate"}}}),
            ],
        ),
        shape(
            "a number or a text",
            ["/spec/strategy/rollingUpdate/maxSurge", ".spec.strategy.rollingUpdate.maxSurge"],
            [
                json!({"spec": {"strategy": {"rollingUpdate": {"maxSurge": 1}}}}),
                json!({"spec": {"strategy": {"rollingUpdate": {"maxSurge": "25%"}}}}),
            ],
        ),
    ]
}

/// Returns fields that are owned atomically.
fn atomic() -> Vec<Shape> {
    vec![
        shape(
            "an atomic map",
            ["/spec/template/spec/nodeSelector", ".spec.template.spec.nodeSelector"],
            [
                json!({"spec": {"template": {"spec": {"nodeSelector": {"disk": "ssd"}}}}}),
                json!({"spec": {"template": {"spec": {"nodeSelector": {"zone": "a"}}}}}),
            ],
        ),
        shape(
            "an atomic struct",
            ["/spec/selector", ".spec.selector"],
            [
                json!({"spec": {"selector": {"matchLabels": {"app": "a"}}}}),
                json!({"spec": {"selector": {"matchLabels": {"app": "b"}}}}),
            ],
        ),
        shape(
            "an atomic list of structs",
            ["/spec/template/spec/tolerations", ".spec.template.spec.tolerations"],
            [
                json!({"spec": {"template": {"spec": {"tolerations": [{"key": "a", "operator": "Exists"}]}}}}),
                json!({"spec": {"template": {"spec": {"tolerations": [{"key": "b", "operator": "Exists"}]}}}}),
            ],
        ),
        container_shape(
            "an atomic list",
            ["/spec/template/spec/containers/0/command", ".spec.template.spec.containers[name=\"c\"].command"],
            [json!({"command": ["a", "b"]}), json!({"command": ["b", "a"]})],
        ),
    ]
}

/// Returns fields in the items of associative lists.
fn in_elements() -> Vec<Shape> {
    vec![
        container_shape(
            "a field of an element",
            ["/spec/template/spec/containers/0/image", ".spec.template.spec.containers[name=\"c\"].image"],
            [json!({"image": "i:1"}), json!({"image": "i:2"})],
        ),
        container_shape(
            "a field of an element with two keys",
            [
                "/spec/template/spec/containers/0/ports/0/name",
                ".spec.template.spec.containers[name=\"c\"].ports[containerPort=80,protocol=\"TCP\"].name",
            ],
            [
                json!({"ports": [{"containerPort": 80, "name": "x"}]}),
                json!({"ports": [{"containerPort": 80, "name": "y"}]}),
            ],
        ),
        container_shape(
            "a field of an element of an element",
            [
                "/spec/template/spec/containers/0/env/0/value",
                ".spec.template.spec.containers[name=\"c\"].env[name=\"A\"].value",
            ],
            [json!({"env": [{"name": "A", "value": "1"}]}), json!({"env": [{"name": "A", "value": "2"}]})],
        ),
        container_shape(
            "a quantity of a map",
            [
                "/spec/template/spec/containers/0/resources/limits/cpu",
                ".spec.template.spec.containers[name=\"c\"].resources.limits.cpu",
            ],
            [json!({"resources": {"limits": {"cpu": "1"}}}), json!({"resources": {"limits": {"cpu": "2"}}})],
        ),
    ]
}

fn of_other_kinds() -> Vec<Shape> {
    vec![
        Shape {
            kind: Kind::ConfigMap,
            ..shape("a key of data", ["/data/k", ".data.k"], [json!({"data": {"k": "1"}}), json!({"data": {"k": "2"}})])
        },
        Shape {
            kind: Kind::Service,
            ..shape(
                "a field of a service's port",
                ["/spec/ports/0/name", ".spec.ports[port=80,protocol=\"TCP\"].name"],
                [
                    json!({"spec": {"ports": [{"port": 80, "name": "x"}]}}),
                    json!({"spec": {"ports": [{"port": 80, "name": "y"}]}}),
                ],
            )
        },
    ]
}

/// The object under test and the shape of its field.
#[derive(Clone)]
struct Fixture<'a> {
    shape: &'a Shape,
    live: Object,
}

fn manager(name: &str) -> Manager<'_> {
    Manager { name, subresource: "", now: Time { seconds: 0, nanos: 0 } }
}

impl<'a> Fixture<'a> {
    fn new(shape: &'a Shape) -> Self {
        let live = Object::from_json(shape.kind, json!({"metadata": {"name": "x"}})).unwrap();
        Self { shape, live }
    }

    fn try_apply(&self, name: &str, config: &Value, on_conflict: OnConflict) -> Result<Self, Vec<Conflict>> {
        let json = applied(&self.live, config, &manager(name), on_conflict)?;
        Ok(Self { live: Object::from_json(self.shape.kind, json).unwrap(), ..self.clone() })
    }

    fn apply(&self, name: &str, config: &Value) -> Self {
        self.try_apply(name, config, OnConflict::Refuse).unwrap_or_else(|conflicts| {
            panic!("{}: {name} has conflicts {conflicts:?}", self.shape.name);
        })
    }

    fn force(&self, name: &str, config: &Value) -> Self {
        self.try_apply(name, config, OnConflict::TakeOver).unwrap()
    }

    /// Returns the manager and path of each conflict that an apply would have.
    fn conflicts(&self, name: &str, config: &Value) -> Vec<(String, String)> {
        let conflicts = self.try_apply(name, config, OnConflict::Refuse).err().unwrap_or_default();
        conflicts.into_iter().map(|conflict| (conflict.manager, conflict.path)).collect()
    }

    /// Performs an update. `change` modifies the JSON of the object.
    fn update(&self, name: &str, change: impl FnOnce(&mut Value)) -> Self {
        let mut json = self.live.to_json();
        change(&mut json);
        let mut new = Object::from_json(self.shape.kind, json).unwrap();
        updated(Some(&self.live), &mut new, &manager(name));
        Self { live: new, ..self.clone() }
    }

    fn value(&self) -> Option<Value> {
        let found = self.live.to_json().pointer(self.shape.pointer).cloned();
        let is_empty = |value: &Value| [Value::Null, json!([]), json!({})].contains(value);
        found.filter(|value| !is_empty(value))
    }

    fn owners(&self) -> Vec<&str> {
        self.live.meta().managed_fields.iter().map(|entry| entry.manager.as_str()).collect()
    }
}

impl Shape {
    fn at(&self, config: &Value) -> Option<Value> {
        config.pointer(self.pointer).cloned()
    }

    /// Sets the field to its value in the `other` configuration.
    fn set_other(&self, json: &mut Value) {
        *json.pointer_mut(self.pointer).unwrap() = self.at(&self.other).unwrap();
    }

    fn remove(&self, json: &mut Value) {
        let (parent, field) = self.pointer.rsplit_once('/').unwrap();
        json.pointer_mut(parent).unwrap().as_object_mut().unwrap().remove(field);
    }
}

type Case = (&'static str, fn(&Shape));

const CASES: [Case; 14] = [
    ("an applied field is set and owned", |shape| {
        let fixture = Fixture::new(shape).apply("one", &shape.one);
        assert_eq!((fixture.value(), fixture.owners()), (shape.at(&shape.one), vec!["one"]));
    }),
    ("reapplying changes nothing", |shape| {
        let fixture = Fixture::new(shape).apply("one", &shape.one);
        assert_eq!(fixture.apply("one", &shape.one).live, fixture.live);
    }),
    ("the owner can change the field", |shape| {
        let fixture = Fixture::new(shape).apply("one", &shape.one).apply("one", &shape.other);
        assert_eq!((fixture.value(), fixture.owners()), (shape.at(&shape.other), vec!["one"]));
    }),
    ("a field released by its only owner is removed", |shape| {
        let fixture = Fixture::new(shape).apply("one", &shape.one).apply("one", &json!({}));
        assert_eq!((fixture.value(), fixture.owners()), (None, vec![]));
    }),
    ("the same value is shared without a conflict", |shape| {
        let fixture = Fixture::new(shape).apply("one", &shape.one).apply("two", &shape.one);
        assert_eq!((fixture.value(), fixture.owners()), (shape.at(&shape.one), vec!["one", "two"]));
    }),
    ("a shared field stays when one owner releases it", |shape| {
        let fixture = Fixture::new(shape).apply("one", &shape.one).apply("two", &shape.one).apply("one", &json!({}));
        assert_eq!((fixture.value(), fixture.owners()), (shape.at(&shape.one), vec!["two"]));
    }),
    ("a field released by all owners is removed", |shape| {
        let shared = Fixture::new(shape).apply("one", &shape.one).apply("two", &shape.one);
        let fixture = shared.apply("one", &json!({})).apply("two", &json!({}));
        assert_eq!((fixture.value(), fixture.owners()), (None, vec![]));
    }),
    ("another value is a conflict at the field", |shape| {
        let fixture = Fixture::new(shape).apply("one", &shape.one);
        assert_eq!(fixture.conflicts("two", &shape.other), [("\"one\"".to_owned(), shape.path.to_owned())]);
    }),
    ("another value for a shared field conflicts with each owner", |shape| {
        let fixture = Fixture::new(shape).apply("one", &shape.one).apply("two", &shape.one);
        let conflicts: Vec<String> =
            fixture.conflicts("three", &shape.other).into_iter().map(|(owner, _)| owner).collect();
        assert_eq!(conflicts, ["\"one\"", "\"two\""]);
    }),
    ("force takes ownership, and the old owner then conflicts", |shape| {
        let fixture = Fixture::new(shape).apply("one", &shape.one).force("two", &shape.other);
        assert_eq!(fixture.value(), shape.at(&shape.other));
        assert_eq!(fixture.conflicts("one", &shape.one), [("\"two\"".to_owned(), shape.path.to_owned())]);
    }),
    ("a field stays when its former owner releases it", |shape| {
        let fixture = Fixture::new(shape).apply("one", &shape.one).force("two", &shape.other).apply("one", &json!({}));
        assert_eq!(fixture.value(), shape.at(&shape.other));
    }),
    ("an update takes ownership of the fields that it changes", |shape| {
        let fixture = Fixture::new(shape).apply("one", &shape.one).update("hand", |json| shape.set_other(json));
        let conflicts = fixture.conflicts("one", &shape.one);
        assert_eq!((conflicts.len(), &conflicts[0].1), (1, &shape.path.to_owned()));
        assert!(conflicts[0].0.starts_with("\"hand\" using "), "{conflicts:?}");
        // In Kubernetes, the manager that applied a list item can remove it, even if an update has changed its fields.
        let is_in_an_element = shape.pointer.contains("/0/");
        let remaining = shape.at(&shape.other).filter(|_| !is_in_an_element);
        assert_eq!(fixture.apply("one", &json!({})).value(), remaining, "the update owns it");
    }),
    ("a field removed by an update has no owner", |shape| {
        let fixture = Fixture::new(shape).apply("one", &shape.one).update("hand", |json| shape.remove(json));
        assert_eq!(fixture.value(), None);
        // A field that is written as null when unset has been changed instead, so the update owns it.
        let is_null = fixture.live.to_json().pointer(shape.pointer) == Some(&Value::Null);
        assert_eq!(fixture.conflicts("two", &shape.other).len(), usize::from(is_null));
    }),
    ("an untracked field belongs to before-first-apply", |shape| {
        let mut json = shape.one.clone();
        json["metadata"]["name"] = "x".into();
        json["metadata"]["uid"] = "u".into();
        let fixture = Fixture { shape, live: Object::from_json(shape.kind, json).unwrap() };
        let conflicts = fixture.conflicts("one", &shape.other);
        assert_eq!((conflicts.len(), &conflicts[0].1), (1, &shape.path.to_owned()));
        assert!(conflicts[0].0.starts_with("\"before-first-apply\" using "), "{conflicts:?}");
        let same = fixture.apply("one", &shape.one);
        assert_eq!(same.owners(), ["one", "before-first-apply"]);
        assert_eq!(same.apply("one", &json!({})).value(), shape.at(&shape.one), "it is shared");
    }),
];

#[test]
fn every_case_holds_for_every_shape() {
    let shapes = shapes();
    assert!(shapes.len() * CASES.len() >= 120);
    for shape in &shapes {
        for (case, run) in CASES {
            let result = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| run(shape)));
            assert!(result.is_ok(), "{}: {case}", shape.name);
        }
    }
}

/// An item of a set is identified by its value, so two managers cannot conflict. Each manager owns the items that it
/// applied.
#[test]
fn set_is_owned_item_by_item() {
    let shape = shape("finalizers", ["/metadata/finalizers", ""], [json!({}), json!({})]);
    let of = |names: &[&str]| json!({"metadata": {"finalizers": names}});
    let fixture = Fixture::new(&shape).apply("one", &of(&["a", "b"])).apply("two", &of(&["b", "c"]));
    assert_eq!(fixture.value(), Some(json!(["a", "b", "c"])));
    assert_eq!(fixture.apply("one", &of(&["b"])).value(), Some(json!(["b", "c"])));
    assert_eq!(fixture.apply("one", &json!({})).value(), Some(json!(["b", "c"])));
    assert_eq!(fixture.apply("one", &json!({})).apply("two", &json!({})).value(), None);
}

/// A list item stays while another manager owns some of its fields. Only the released fields are removed.
#[test]
fn list_item_with_fields_of_other_manager_is_kept() {
    let path = ["/spec/template/spec/containers", ""];
    let shape = shape("containers", path, [json!({}), json!({})]);
    let fixture = Fixture::new(&shape)
        .apply("one", &in_container(&json!({"image": "i:1"})))
        .apply("two", &in_container(&json!({"command": ["run"]})));
    let parts = |fixture: Fixture<'_>| {
        let containers = fixture.value().unwrap();
        assert_eq!((containers.as_array().unwrap().len(), &containers[0]["name"]), (1, &json!("c")));
        ["image", "command"].map(|field| containers[0].get(field).is_some())
    };
    assert_eq!(parts(fixture.clone()), [true, true]);
    assert_eq!(parts(fixture.apply("one", &json!({}))), [false, true]);
    assert_eq!(parts(fixture.apply("two", &json!({}))), [true, false]);
}
