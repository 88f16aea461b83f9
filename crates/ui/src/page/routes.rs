//! Renders the routes: the share of the requests that each Service gets, and the versions behind that Service.

use std::collections::BTreeSet;

use maud::{Markup, html};
use squall_edge::routes::RouteKind;

use super::pods::color_class;
use super::region::Region;
use super::wires::ready_backends;
use super::{Access, RenderContext, qualified_name};
use crate::abbreviation::short_version;
use crate::language::localize;
use crate::view::{Route, Share};

/// The maximum number of routes that are listed. The rest are only counted.
const MAX_ROUTES: usize = 20;

/// Renders every route.
pub fn region(ctx: &RenderContext<'_>) -> Region {
    let routes = ctx.view.effective_routes();
    let more = routes.len().saturating_sub(MAX_ROUTES);
    let shown = &routes[..routes.len() - more];
    let objects =
        shown.chunk_by(|one, next| (one.kind, &one.namespace, &one.name) == (next.kind, &next.namespace, &next.name));
    let content = html! {
        @for routes in objects { (render_object(routes, ctx)) }
        @if more > 0 { p.soft { (localize!(ctx.language, "and {more} more routes", "외 라우트 {more}개")) } }
    };
    Region::single("routes", &content)
}

/// Renders the routes of one object.
fn render_object(routes: &[Route], ctx: &RenderContext<'_>) -> Markup {
    let Some(route) = routes.first() else { return html! {} };
    let kind = match route.kind {
        RouteKind::Ingress => "Ingress",
        RouteKind::Http => "HTTPRoute",
        RouteKind::Grpc => "GRPCRoute",
    };
    html! {
        article.route {
            h3 { (qualified_name(&route.namespace, &route.name)) " " span.soft { (kind) } }
            @for group in routes.chunk_by(|one, next| one.shares == next.shares) { (render_group(group, ctx)) }
        }
    }
}

/// Renders routes that have the same shares.
fn render_group(routes: &[Route], ctx: &RenderContext<'_>) -> Markup {
    let shares = routes.first().into_iter().flat_map(|route| route.shares.iter().zip(route.percentages()));
    html! {
        // A path or a header can be a secret.
        @if ctx.access == Access::Admin {
            @for route in routes { p.soft { (route.address) @for condition in &route.conditions { " · " (condition) } } }
        }
        ul { @for (share, percent) in shares { (render_share(share, percent, ctx)) } }
    }
}

fn render_share(share: &Share, percent: f64, ctx: &RenderContext<'_>) -> Markup {
    let service = ctx.view.service(&format!("{}/{}", share.namespace, share.service));
    let pods = service.into_iter().flat_map(|service| ready_backends(service, ctx.view));
    let versions: BTreeSet<&str> = pods.map(|pod| pod.version.as_str()).collect();
    let problem = match service {
        None => Some(["no such Service", "서비스 없음"]),
        Some(service) if versions.is_empty() && !service.selector.is_empty() => {
            Some(["no ready pod", "준비된 파드 없음"])
        }
        Some(_) => None,
    };
    html! {
        li {
            b { (percent) "%" }
            div.versions {
                span { "→ " (share.service) @if share.is_canary { " (canary)" } }
                @for version in versions { span.version.(color_class(version, &ctx.view.palette)) { (short_version(version)) } }
                @if let Some(problem) = problem { span.bad[share.weight > 0] { (ctx.text(problem)) } }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::{Moment, ViewOptions};
    use super::*;
    use crate::environment::Environment;
    use crate::language::Language;
    use crate::view::ClusterView;

    #[test]
    fn viewer_sees_weights_but_no_path_or_header() {
        let matches = json!([{"path": {"value": "/sesame"}, "headers": [{"name": "key", "value": "sesame"}]}]);
        let backends = json!([{"name": "old", "weight": 999}, {"name": "new"}, {"name": "off", "weight": 0}]);
        let route = json!({"kind": "HTTPRoute", "spec": {"rules": [{"matches": matches, "backendRefs": backends}]}});
        let view = ClusterView { routes: [("a".into(), Route::all_of(&route))].into(), ..ClusterView::default() };
        for (access, secrets) in [(Access::Admin, 2), (Access::ReadOnly, 0)] {
            let options = ViewOptions {
                language: Language::English,
                access,
                container_output: squall_why::ContainerOutput::Recognized,
            };
            let items = region(&RenderContext::of(&view, &Environment::default(), Moment::Now, options)).items;
            let page: String = items.into_iter().map(|(_, markup)| markup.0).collect();
            assert!([">99.9%", ">0.1%", ">0%", "no such Service"].iter().all(|text| page.contains(text)), "{page}");
            assert_eq!(page.matches("sesame").count(), secrets, "{page}");
        }
    }
}
