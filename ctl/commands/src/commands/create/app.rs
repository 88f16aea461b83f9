//! Builds the objects of `squall create deployment` and `squall create service`.

use serde_json::{Value, json};
use squall_api::names::SUFFIX_ALPHABET;

use super::object;
use crate::cli::{CreateDeploymentArgs, CreateServiceArgs, CreateServiceCommand, CreationArgs};
use crate::commands::set::warn_about_image;
use crate::failure::Failure;

const SUFFIX_LENGTH: usize = 5;

pub fn deployment(args: &CreateDeploymentArgs) -> Result<Value, Failure> {
    let CreateDeploymentArgs { name, image: images, replicas, port, command, .. } = args;
    if images.len() > 1 && !command.is_empty() {
        return Err(Failure::error("cannot specify multiple --image options and command"));
    }
    images.iter().for_each(|image| warn_about_image(image));
    let mut containers: Vec<Value> =
        images.iter().map(|image| json!({"name": container_name(image), "image": image})).collect();
    if let Some(first) = containers.first_mut() {
        if !command.is_empty() {
            first["command"] = json!(command);
        }
        if let Some(port) = port {
            first["ports"] = json!([{"containerPort": port}]);
        }
    }
    let labels = json!({"app": name});
    let spec = json!({
        "replicas": replicas,
        "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": {"containers": containers}},
    });
    let mut deployment = object("apps/v1", "Deployment", name, json!({"spec": spec}));
    deployment["metadata"]["labels"] = labels;
    Ok(deployment)
}

/// Derives a container name from an image, as kubectl does. A name that needs sanitizing gets a random suffix.
fn container_name(image: &str) -> String {
    let last = image.trim_start_matches("process:").rsplit('/').next().unwrap_or(image);
    let name = last.split([':', '@']).next().unwrap_or(last);
    if !name.contains(['_', '.']) {
        return name.to_owned();
    }
    let letters = (0..SUFFIX_LENGTH).filter_map(|_| fastrand::choice(SUFFIX_ALPHABET));
    let suffix: String = letters.map(|letter| char::from(*letter)).collect();
    format!("{}-{suffix}", name.replace(['_', '.'], "-"))
}

pub fn service(command: CreateServiceCommand) -> Result<(Value, CreationArgs), Failure> {
    let (service_type, args, extra_field): (&str, CreateServiceArgs, Option<(&str, Value)>) = match command {
        CreateServiceCommand::Clusterip { service, clusterip } => {
            ("ClusterIP", service, clusterip.map(|address| ("clusterIP", address.into())))
        }
        CreateServiceCommand::Nodeport { service, node_port } => {
            ("NodePort", service, node_port.map(|port| ("nodePort", port.into())))
        }
        CreateServiceCommand::Loadbalancer { service } => ("LoadBalancer", service, None),
        CreateServiceCommand::Externalname { service, external_name } => {
            ("ExternalName", service, Some(("externalName", external_name.into())))
        }
    };
    Ok((build_service(service_type, &args, extra_field)?, args.creation))
}

fn build_service(
    service_type: &str,
    args: &CreateServiceArgs,
    extra_field: Option<(&str, Value)>,
) -> Result<Value, Failure> {
    let needs_no_port =
        service_type == "ExternalName" || extra_field.as_ref().is_some_and(|(_, value)| value == "None");
    if args.tcp.is_empty() && !needs_no_port {
        return Err(Failure::error("at least one tcp port specifier must be provided"));
    }
    let mut ports = args.tcp.iter().map(|text| port(text)).collect::<Result<Vec<Value>, Failure>>()?;
    let labels = json!({"app": args.name});
    let mut spec = json!({"type": service_type, "selector": labels});
    match extra_field {
        Some(("nodePort", number)) => ports.iter_mut().for_each(|port| port["nodePort"] = number.clone()),
        Some((field, value)) => spec[field] = value,
        None => {}
    }
    if !ports.is_empty() {
        spec["ports"] = ports.into();
    }
    let mut service = object("v1", "Service", &args.name, json!({"spec": spec}));
    service["metadata"]["labels"] = labels;
    Ok(service)
}

/// Parses `80`, `80:8080` or `80:http`.
fn port(text: &str) -> Result<Value, Failure> {
    let (port, target) = text.split_once(':').unwrap_or((text, text));
    let port = port.parse::<u16>().map_err(|_| Failure::error(format!("invalid port {port:?}")))?;
    let target = target.parse::<u16>().map_or_else(|_| Value::from(target), Value::from);
    Ok(json!({"name": text.replace(':', "-"), "protocol": "TCP", "port": port, "targetPort": target}))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn containers_are_named_after_their_images() {
        for (image, name) in [
            ("nginx", "nginx"),
            ("nginx:1.27", "nginx"),
            ("reg.io:5000/shop/web@sha256:0", "web"),
            ("reg.io/shop/my_app.web:1", "my-app-web-"),
        ] {
            let found = container_name(image);
            assert!(found == name || name.ends_with('-') && found.starts_with(name), "{image}: {found}");
            assert!(squall_api::names::dns1123_label(&found).is_empty(), "{found}");
        }
    }

    fn build_spec(service_type: &str, tcp: &[&str], extra_field: Option<(&str, Value)>) -> Result<Value, String> {
        let creation = CreationArgs::default();
        let tcp = tcp.iter().map(|port| (*port).to_owned()).collect();
        let args = CreateServiceArgs { name: "web".to_owned(), tcp, creation };
        build_service(service_type, &args, extra_field)
            .map(|build_spec| build_spec["spec"].clone())
            .map_err(|failure| failure.text())
    }

    #[test]
    fn service_matches_kubectl() {
        let port =
            |name: &str, port: u16, to: Value| json!({"name": name, "protocol": "TCP", "port": port, "targetPort": to});
        let selector = json!({"app": "web"});
        assert_eq!(
            build_spec("ClusterIP", &["80:http", "81:8081", "82"], None).unwrap(),
            json!({"type": "ClusterIP", "selector": selector, "ports": [
                port("80-http", 80, "http".into()), port("81-8081", 81, 8081.into()), port("82", 82, 82.into())]})
        );
        let headless = json!({"type": "ClusterIP", "selector": selector, "clusterIP": "None"});
        assert_eq!(build_spec("ClusterIP", &[], Some(("clusterIP", "None".into()))).unwrap(), headless);
        let other = json!({"type": "ExternalName", "selector": selector, "externalName": "a.example"});
        assert_eq!(build_spec("ExternalName", &[], Some(("externalName", "a.example".into()))).unwrap(), other);
        let node_port = build_spec("NodePort", &["80"], Some(("nodePort", 30_001.into()))).unwrap();
        assert_eq!(node_port["ports"][0]["nodePort"], 30_001);
        assert!(build_spec("ClusterIP", &[], None).unwrap_err().contains("at least one tcp port specifier"));
        assert!(build_spec("ClusterIP", &["http"], None).unwrap_err().contains("invalid port \"http\""));
    }
}
