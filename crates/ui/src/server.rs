//! The UI's HTTP server. Live updates are server-sent events, past revisions are GET requests, and user actions are
//! form posts.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use axum::extract::{DefaultBodyLimit, Extension, Form as Submitted, Path, Query, Request, State};
use axum::http::{HeaderMap, HeaderName, StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{Html, IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::json;
use squall_api::{Kind, Object};
use squall_client::{Client, ResourceRef};
use squall_why::{Clients, ContainerOutput, Explanation};
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, mpsc, oneshot, watch};

use crate::actions::ActionRequest;
use crate::auth::{Auth, Rejection};
use crate::environment::Environment;
use crate::form::Form;
use crate::history::History;
use crate::language::Language;
use crate::marks::Stamp;
use crate::page::{self, Access, ClientState, Delivery, Moment, RenderContext, ViewOptions};
use crate::recording::{ASSETS, record};
use crate::timeline::Timeline;
use crate::viewer::Viewer;

/// The maximum size of a form, in bytes.
const MAX_FORM_BYTES: usize = 16 << 10;
/// The longest silence of a live stream. By this, a page notices a server that has stopped without closing the stream.
const KEEP_ALIVE: Duration = Duration::from_secs(2);
/// How long a card waits for an explanation from `why`.
const EXPLAIN_TIMEOUT: Duration = Duration::from_secs(1);
/// The content security policy: no external resources, and no scripts but the page's own.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; \
                      form-action 'self'; frame-ancestors 'none'; base-uri 'none'";

/// The shared state of the HTTP handlers.
pub struct AppState {
    /// Authenticates browsers.
    pub auth: Auth,
    /// The link to the read-only view.
    pub read_only_link: String,
    /// Limits the number of read-only browsers.
    pub read_only_permits: Arc<Semaphore>,
    /// The changes of the store.
    pub timeline: Arc<Timeline>,
    /// The past states of processes, faults and load.
    pub history: Arc<parking_lot::Mutex<History>>,
    /// The current state of processes, faults and load.
    pub env: watch::Receiver<Environment>,
    /// Sends user actions to the action runner.
    pub actions: mpsc::Sender<ActionRequest>,
    /// Reads objects at a revision.
    pub client: Client,
    /// How much of a container's own text an administrator sees.
    pub container_output: ContainerOutput,
    /// Called with a new link each time that a link is used.
    pub on_link_used: Box<dyn Fn(&str) + Send + Sync>,
}

/// Binds a listener for the UI.
pub async fn bind(address: SocketAddr) -> anyhow::Result<TcpListener> {
    TcpListener::bind(address).await.with_context(|| format!("listening on {address}"))
}

/// Serves the UI until the future is dropped. The `shared` listener serves only the read-only view.
pub async fn serve(listener: TcpListener, shared: Option<TcpListener>, state: Arc<AppState>) -> anyhow::Result<()> {
    let prefix = state.auth.path();
    let admin_routes = view_routes(&prefix, Access::Admin)
        .route(&format!("{prefix}do"), post(perform_action))
        .route(&format!("{prefix}why/{{revision}}"), get(why))
        .route(&format!("{prefix}recording"), get(recording))
        .layer(middleware::from_fn_with_state(state.clone(), require_session))
        .layer(DefaultBodyLimit::max(MAX_FORM_BYTES))
        .route("/open", get(open))
        .layer(middleware::from_fn_with_state(state.clone(), require_same_origin));
    // The secret path is the only credential, so the read-only view works under any host name.
    let read_only_routes = view_routes(&state.auth.read_only_path(), Access::ReadOnly);
    let finish = |routes: Router<Arc<AppState>>| {
        let routes = routes.fallback(|| async { forbidden(Rejection::Unauthenticated) });
        routes.layer(middleware::map_response(add_security_headers)).with_state(state.clone())
    };
    let local = axum::serve(listener, finish(admin_routes.merge(read_only_routes.clone())));
    let served = match shared {
        Some(shared) => tokio::try_join!(local, axum::serve(shared, finish(read_only_routes))).map(drop),
        None => local.await,
    };
    served.context("serving the page")
}

/// Returns the read-only routes under `path`.
fn view_routes(path: &str, access: Access) -> Router<Arc<AppState>> {
    let at = |rest: &str| format!("{path}{rest}");
    let assets = ASSETS.into_iter().fold(Router::new(), |routes, (name, text)| {
        let kind = if name.ends_with(".css") { "text/css; charset=utf-8" } else { "text/javascript; charset=utf-8" };
        routes.route(&at(name), get(move || async move { ([(header::CONTENT_TYPE, kind)], text) }))
    });
    assets
        .route(path, get(document))
        .route(&at("live"), get(live))
        .route(&at("at/{revision}"), get(past))
        .route(&at("card"), get(card))
        .layer(Extension(access))
}

fn forbidden(rejection: Rejection) -> Response {
    (StatusCode::FORBIDDEN, format!("{rejection}\n")).into_response()
}

async fn require_same_origin(State(state): State<Arc<AppState>>, request: Request, next: Next) -> Response {
    match state.auth.check_origin(request.method(), request.headers()) {
        Ok(()) => next.run(request).await,
        Err(rejection) => forbidden(rejection),
    }
}

async fn add_security_headers(mut response: Response) -> Response {
    let headers = [
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::CACHE_CONTROL, "no-store"),
        (HeaderName::from_static("cross-origin-resource-policy"), "same-origin"),
    ];
    for (name, value) in headers {
        response.headers_mut().insert(name, header::HeaderValue::from_static(value));
    }
    response
}

async fn require_session(State(state): State<Arc<AppState>>, request: Request, next: Next) -> Response {
    match state.auth.check_browser(request.headers()) {
        Ok(()) => next.run(request).await,
        Err(rejection) => forbidden(rejection),
    }
}

#[derive(Deserialize)]
struct OpenQuery {
    key: String,
    lang: Option<Language>,
}

async fn open(State(state): State<Arc<AppState>>, Query(OpenQuery { key, lang }): Query<OpenQuery>) -> Response {
    let Some(cookie) = state.auth.redeem(&key) else { return forbidden(Rejection::Unauthenticated) };
    (state.on_link_used)(&state.auth.link());
    let query = lang.map(|language| format!("?lang={}", language.tag())).unwrap_or_default();
    ([(header::SET_COOKIE, cookie)], Redirect::to(&(state.auth.path() + &query))).into_response()
}

#[derive(Deserialize)]
struct ViewQuery {
    #[serde(default)]
    lang: Language,
    /// `next` or `previous`, to select the adjacent revision that changes a displayed object.
    #[serde(default)]
    step: String,
    /// The store key of an object, or the name of another element of the cluster diagram.
    #[serde(default)]
    key: String,
    /// The revision, for a card in the past.
    revision: Option<u64>,
    /// The time to show, in Unix milliseconds. A revision alone is not enough, because processes can start and stop
    /// without a write.
    time: Option<i64>,
}

type ViewRequest = (State<Arc<AppState>>, Extension<Access>, Query<ViewQuery>);

#[derive(Deserialize)]
struct DocumentQuery {
    lang: Option<Language>,
}

/// Serves the page in the language of the link, or else of the browser. Its further requests name that language.
async fn document(
    State(state): State<Arc<AppState>>,
    Extension(access): Extension<Access>,
    Query(DocumentQuery { lang }): Query<DocumentQuery>,
    headers: HeaderMap,
) -> Response {
    let accepted = headers.get(header::ACCEPT_LANGUAGE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let options = state.options(lang.unwrap_or_else(|| Language::preferred(accepted)), access);
    Html(page::document(options, Delivery::Served { read_only_link: &state.read_only_link }).into_string())
        .into_response()
}

async fn live((State(state), Extension(access), Query(query)): ViewRequest) -> Response {
    let Ok(permit) =
        (access == Access::ReadOnly).then(|| state.read_only_permits.clone().try_acquire_owned()).transpose()
    else {
        // A page cannot read the status or the body of a refused stream, so the reason is an event.
        let reason = query.lang.select([
            "Too many browsers are watching. This page will connect when one of them leaves.",
            "접속한 브라우저가 너무 많습니다. 자리가 나면 자동으로 연결됩니다.",
        ]);
        let refusal = Ok::<_, axum::Error>(Event::default().event("refused").data(reason));
        return Sse::new(futures_util::stream::iter([refusal])).into_response();
    };
    let options = state.options(query.lang, access);
    let viewer = Viewer::of(state.timeline.clone(), state.history.clone(), state.env.clone(), options);
    let updates = futures_util::stream::unfold((viewer, permit), |(mut viewer, permit)| async move {
        let updates = viewer.next().await?;
        Some((Event::default().json_data(updates), (viewer, permit)))
    });
    let keep_alive = KeepAlive::new().interval(KEEP_ALIVE).event(Event::default().event("alive").data("{}"));
    Sse::new(updates).keep_alive(keep_alive).into_response()
}

async fn past(Path(revision): Path<u64>, (State(state), Extension(access), Query(query)): ViewRequest) -> Response {
    let target = match query.step.as_str() {
        "next" => state.timeline.neighbour(revision, true),
        "previous" => state.timeline.neighbour(revision, false),
        _ => {
            state.timeline.wait_for_revision(revision).await;
            Some(revision)
        }
    };
    run_blocking(move || {
        let range = state.timeline.range();
        let (first, last) = (range.start(), range.end());
        let marks = state.history.lock().marks(&state.timeline);
        let options = state.options(query.lang, access);
        state.render_at(target.unwrap_or(revision), query.time, options, |ctx, Stamp { revision, time }| {
            let parts = ClientState::default().diff(ctx.regions(&marks));
            let is_end = target.is_none();
            Json(json!({"revision": revision, "time": time, "first": first, "last": last, "isEnd": is_end, "parts": parts}))
        })
    })
    .await
}

async fn card((State(state), Extension(access), Query(query)): ViewRequest) -> Response {
    let options = state.options(query.lang, access);
    // The explanation is optional. Only API objects have one, and it cannot be computed while the apiservers have no
    // quorum.
    let explanation = tokio::time::timeout(EXPLAIN_TIMEOUT, explain(&state, query.revision, &query.key))
        .await
        .ok()
        .and_then(Result::ok)
        .filter(|_| access == Access::Admin);
    run_blocking(move || {
        let render_card =
            |ctx: &RenderContext<'_>| Html(page::card(ctx, &query.key, explanation.as_ref()).into_string());
        if let Some(revision) = query.revision {
            return state.render_at(revision, query.time, options, |ctx, _| render_card(ctx));
        }
        let env = state.env.borrow().clone();
        state.timeline.with_latest(|view| render_card(&RenderContext::of(view, &env, Moment::Now, options)))
    })
    .await
}

async fn recording(State(state): State<Arc<AppState>>, Query(query): Query<ViewQuery>) -> Response {
    let saved = [(header::CONTENT_DISPOSITION, "attachment; filename=\"squall-recording.html\"")];
    run_blocking(move || (saved, Html(record(&state.timeline, &state.history, query.lang)))).await
}

/// Runs `render` on a blocking thread, because seeking across many changes is slow.
async fn run_blocking<T: IntoResponse + Send + 'static>(render: impl FnOnce() -> T + Send + 'static) -> Response {
    let result = tokio::task::spawn_blocking(render).await;
    result.map_err(|error| (StatusCode::INTERNAL_SERVER_ERROR, error.to_string())).into_response()
}

impl AppState {
    const fn options(&self, language: Language, access: Access) -> ViewOptions {
        ViewOptions { language, access, container_output: self.container_output }
    }

    /// Calls `render` with the context at `revision`, and with the point that is shown. That point has another revision
    /// if `revision` is outside the retained range.
    fn render_at<T>(
        &self,
        revision: u64,
        time: Option<i64>,
        options: ViewOptions,
        render: impl FnOnce(&RenderContext<'_>, Stamp) -> T,
    ) -> T {
        self.timeline.with_revision(revision, |view, change| {
            let (revision, history) = (view.revision, self.history.lock());
            let written = change.map(|change| history.correct(Stamp { revision, time: change.author.time_ms }));
            let usual = history.failure.filter(|failure| failure.revision == revision).or(written);
            let at = Stamp { revision, time: time.or(usual.map(|at| at.time)).unwrap_or(0) };
            let env = history.at(at);
            drop(history);
            let unseen = self.timeline.unseen(revision);
            let moment = Moment::Past { time: at.time, change, unseen: unseen.as_deref() };
            render(&RenderContext::of(view, &env, moment, options), at)
        })
    }
}

async fn why(
    State(state): State<Arc<AppState>>,
    Path(revision): Path<u64>,
    Query(query): Query<ViewQuery>,
) -> Response {
    match explain(&state, Some(revision), &query.key).await {
        Ok(explanation) => {
            format!("{} {explanation}.", query.key.rsplit('/').next().unwrap_or_default()).into_response()
        }
        Err(error) => (StatusCode::UNPROCESSABLE_ENTITY, format!("{error:#}")).into_response(),
    }
}

/// Explains what an object was waiting for at `revision`. Without a revision, explains what it is waiting for now.
async fn explain(state: &AppState, revision: Option<u64>, key: &str) -> anyhow::Result<Explanation> {
    let (collection, rest) = key.split_once('/').context("the key does not refer to an object")?;
    let (namespace, name) = rest.split_once('/').unwrap_or(("", rest));
    let (plural, group) = collection.split_once('.').unwrap_or((collection, ""));
    let kind = Kind::find(group, plural)
        .filter(|kind| squall_why::explains(kind.stored()))
        .context("this kind cannot be explained")?;
    let client = revision.map_or_else(|| state.client.clone(), |revision| state.client.at(revision));
    let object = Object::from_any(&client.get(&ResourceRef::object(kind, namespace, name), "").await?)?;
    let time = revision.and_then(|revision| state.timeline.time_of(revision));
    let time = time.and_then(|time| Timestamp::from_millisecond(time).ok()).unwrap_or_else(Timestamp::now);
    let clients = Clients { container_output: state.container_output, ..(&client).into() };
    squall_why::explain_at(clients, &object, time).await?.context("this kind cannot be explained")
}

async fn perform_action(State(state): State<Arc<AppState>>, Submitted(form): Submitted<Form>) -> Response {
    let action = match form.into_action() {
        Ok(action) => action,
        Err(problem) => return (StatusCode::UNPROCESSABLE_ENTITY, problem).into_response(),
    };
    let (reply, result) = oneshot::channel();
    let gone = || (StatusCode::SERVICE_UNAVAILABLE, "the UI is shutting down").into_response();
    if state.actions.send((action, reply)).await.is_err() {
        return gone();
    }
    match result.await {
        Ok(Ok(receipt)) => receipt.into_response(),
        Ok(Err(problem)) => (StatusCode::UNPROCESSABLE_ENTITY, problem).into_response(),
        Err(_) => gone(),
    }
}
