//! Manifests and models for the tests of this crate and of the crates that use it.

#![expect(clippy::panic, clippy::unwrap_used, reason = "tests panic on failure")]

use serde_json::Value;
use squall_api::manifest;
use squall_image::testing::{ImageBuilder, Layer, store};
use squall_manifest_files::target::{Document, Target};

use crate::{Context, ImageSet, Model, SelectedImage};

/// A workload that follows all recommendations, with its Service and PodDisruptionBudget.
pub const GOOD: &str = "\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  minReadySeconds: 10
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web, version: v1}}
    spec:
      topologySpreadConstraints: [{maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway}, {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway}]
      containers:
      - name: web
        image: shop/web:1
        ports: [{containerPort: 8080}]
        lifecycle: {preStop: {sleep: {seconds: 5}}}
        readinessProbe: {tcpSocket: {port: 8080}}
        livenessProbe: {httpGet: {path: /, port: 8080}}
        startupProbe: {tcpSocket: {port: 8080}, failureThreshold: 30}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: web}}}
";

/// A database with its Service.
pub const DATABASE: &str = "
{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {selector: {matchLabels: {app: db}},
 template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: postgres}]}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {selector: {app: db}, ports: [{port: 5432}]}}
";

/// Returns [`GOOD`] with some edits. Each edit is an old text and its replacement. If the old text is `+`, the
/// replacement is appended as a new document.
pub fn edited(edits: &[[&str; 2]]) -> String {
    edits.iter().fold(GOOD.to_owned(), |text, [old, new]| {
        assert!(*old == "+" || text.contains(old), "{old}");
        if *old == "+" { format!("{text}\n---\n{new}\n") } else { text.replacen(old, new, 1) }
    })
}

/// Returns [`GOOD`] with annotations on its pod template, given as the inside of a YAML flow mapping.
pub fn annotated(annotations: &str) -> String {
    edited(&[["version: v1}}", &format!("version: v1}}, annotations: {{{annotations}}}}}")]])
}

/// Returns a [`Target`] with the objects in `text`, as if they were read from the file `k8s.yaml`.
pub fn target(text: &str) -> Target {
    let documents = manifest::located_documents(text).unwrap_or_else(|error| panic!("{error}\n{text}")).into_iter();
    let documents = documents.map(|(json, position)| Document::parsed(json, "k8s.yaml", position)).collect();
    Target { name: "k8s.yaml".to_owned(), namespace: "default".to_owned(), documents, ..Target::default() }
}

/// Returns the model of valid manifests.
pub fn model(text: &str) -> Model {
    let model = Model::new(target(text), &Context::default());
    assert_eq!(model.problems, [], "{text}");
    model
}

/// Attaches an image named `shop/web:1` to the model. The image has three shells, some entry scripts, and a `server`
/// with a file capability.
///
/// `config` is the image's configuration, as a YAML flow mapping without the braces. The image's files are deleted
/// before this function returns.
pub fn with_image(mut model: Model, config: &str) -> Model {
    let net_bind_service = [0x0200_0001_u32, 1 << 10, 0, 0, 0].map(u32::to_le_bytes).concat();
    let programs = ["bash", "dash", "nginx", "npm", "sleep", "tini"].into_iter();
    let layer = programs
        .fold(Layer::new(), |layer, name| layer.file(&format!("usr/bin/{name}"), 0o755, b"\x7fELF"))
        .pax("SCHILY.xattr.security.capability", &net_bind_service)
        .file("usr/bin/server", 0o755, b"\x7fELF")
        .file("usr/bin/busybox", 0o755, b"\x7fELF\0BusyBox v1\0wget\0")
        .file("copied/sh", 0o755, b"\x7fELF\0Illegal option -o %s\0")
        .symlink("usr/bin/sh", "dash")
        .symlink("usr/bin/ash", "busybox")
        .symlink("bin", "usr/bin")
        .symlink("linked", "/volume/program")
        .file("etc/passwd", 0o644, b"app:x:1000:1000::/:/bin/sh\n")
        .file("package.json", 0o644, br#"{"scripts": {"start": "server", "direct": "exec server"}}"#)
        .file("execs.sh", 0o755, b"#!/bin/sh\nset -e\nexec \"$@\"\n")
        .file("forks.sh", 0o755, b"#!/usr/bin/env bash\n# no exec\n\"$@\"\n")
        .file("loops.sh", 0o755, b"#!/bin/sh\nexec /loops.sh \"$@\"\n")
        .file("windows.sh", 0o755, b"#!/bin/sh\r\nexec server\r\n");
    let directory = tempfile::tempdir().unwrap();
    let builder = ImageBuilder::new().config(yaml(&format!("{{{config}}}"))).layer(layer);
    let image = builder.load(&store(directory.path()).unwrap(), "shop/web:1").unwrap();
    model.attach_images(&ImageSet::from([("shop/web:1".to_owned(), SelectedImage::Run(image))]).into());
    model
}

/// Parses YAML.
pub fn yaml(text: &str) -> Value {
    manifest::parse(text).unwrap()
}
