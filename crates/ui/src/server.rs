//! The UI's HTTP server. Live updates are server-sent events, past revisions are GET requests, and user actions are
//! form posts.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use axum::extract::{DefaultBodyLimit, Extension, Form as Submitted, Path, Query, Request, State};
use axum::http::{HeaderName, StatusCode, header};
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
use squall_why::Answer;
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, mpsc, oneshot, watch};

use crate::act::Form;
use crate::door::{Door, Refusal};
use crate::film::Film;
use crate::hands::ActRequest;
use crate::history::History;
use crate::language::Language;
use crate::page::{self, Audience, Delivery, Moment, Scene, Seat, Sent};
use crate::recording::{ASSETS, record};
use crate::surroundings::Surroundings;
use crate::viewer::Viewer;

/// The maximum size of a form, in bytes.
const LONGEST: usize = 16 << 10;
/// The keep-alive interval. A proxy or browser may close an idle stream.
const KEPT_ALIVE: Duration = Duration::from_secs(10);
/// How long a card waits for an explanation from `why`.
const PATIENCE: Duration = Duration::from_secs(1);
/// The content security policy: no external resources, and no scripts but the page's own.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; \
                      form-action 'self'; frame-ancestors 'none'; base-uri 'none'";

/// The shared state of the HTTP handlers.
pub struct Page {
    /// Authenticates browsers.
    pub door: Door,
    /// The link to the read-only view.
    pub gallery: String,
    /// Limits the number of read-only browsers.
    pub watchers: Arc<Semaphore>,
    /// The changes of the store.
    pub film: Arc<Film>,
    /// The past environments.
    pub history: parking_lot::Mutex<History>,
    /// The current environment.
    pub around: watch::Receiver<Surroundings>,
    /// Sends user actions to the action runner.
    pub hands: mpsc::Sender<ActRequest>,
    /// Reads objects at a revision.
    pub client: Client,
    /// Called with a new link each time that a link is used.
    pub opened: Box<dyn Fn(&str) + Send + Sync>,
}

/// Binds a listener for the UI.
pub async fn bind(address: SocketAddr) -> anyhow::Result<TcpListener> {
    TcpListener::bind(address).await.with_context(|| format!("listening on {address}"))
}

/// Serves the UI until the future is dropped. The `shared` listener serves only the read-only view.
pub async fn serve(listener: TcpListener, shared: Option<TcpListener>, page: Arc<Page>) -> anyhow::Result<()> {
    let room = page.door.path();
    let driven = shown(&room, Seat::Driver)
        .route(&format!("{room}do"), post(act))
        .route(&format!("{room}why/{{revision}}"), get(why))
        .route(&format!("{room}recording"), get(recording))
        .layer(middleware::from_fn_with_state(page.clone(), known_browsers))
        .layer(DefaultBodyLimit::max(LONGEST))
        .route("/open", get(open))
        .layer(middleware::from_fn_with_state(page.clone(), own_origin));
    // The secret path is the only credential, so the read-only view works under any host name.
    let watched = shown(&page.door.gallery(), Seat::Watcher);
    let whole = |routes: Router<Arc<Page>>| {
        let routes = routes.fallback(|| async { refused(Refusal::Stranger) });
        routes.layer(middleware::map_response(guarded)).with_state(page.clone())
    };
    let own = axum::serve(listener, whole(driven.merge(watched.clone())));
    let served = match shared {
        Some(shared) => tokio::try_join!(own, axum::serve(shared, whole(watched))).map(drop),
        None => own.await,
    };
    served.context("serving the page")
}

/// Returns the read-only routes under `path`.
fn shown(path: &str, seat: Seat) -> Router<Arc<Page>> {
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
        .layer(Extension(seat))
}

fn refused(refusal: Refusal) -> Response {
    (StatusCode::FORBIDDEN, format!("{refusal}\n")).into_response()
}

async fn own_origin(State(page): State<Arc<Page>>, request: Request, next: Next) -> Response {
    match page.door.check_origin(request.method(), request.headers()) {
        Ok(()) => next.run(request).await,
        Err(refusal) => refused(refusal),
    }
}

async fn guarded(mut response: Response) -> Response {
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

async fn known_browsers(State(page): State<Arc<Page>>, request: Request, next: Next) -> Response {
    match page.door.check_browser(request.headers()) {
        Ok(()) => next.run(request).await,
        Err(refusal) => refused(refusal),
    }
}

#[derive(Deserialize)]
struct Opened {
    key: String,
}

async fn open(State(page): State<Arc<Page>>, Query(Opened { key }): Query<Opened>) -> Response {
    let Some(cookie) = page.door.open(&key) else { return refused(Refusal::Stranger) };
    (page.opened)(&page.door.link());
    ([(header::SET_COOKIE, cookie)], Redirect::to(&page.door.path())).into_response()
}

#[derive(Deserialize)]
struct Asks {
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
    /// The time within a revision. Processes can start and stop without a write.
    time: Option<i64>,
}

type Asked = (State<Arc<Page>>, Extension<Seat>, Query<Asks>);

async fn document((State(page), Extension(seat), Query(asks)): Asked) -> Response {
    let audience = Audience { language: asks.lang, seat };
    Html(page::document(audience, Delivery::Served { gallery: &page.gallery }).into_string()).into_response()
}

async fn live((State(page), Extension(seat), Query(asks)): Asked) -> Response {
    let Ok(permit) = (seat == Seat::Watcher).then(|| page.watchers.clone().try_acquire_owned()).transpose() else {
        return (StatusCode::TOO_MANY_REQUESTS, "too many read-only viewers").into_response();
    };
    let viewer = Viewer::of(page.film.clone(), page.around.clone(), Audience { language: asks.lang, seat });
    let news = futures_util::stream::unfold((viewer, permit), |(mut viewer, permit)| async move {
        let news = viewer.next().await?;
        Some((Event::default().json_data(news), (viewer, permit)))
    });
    Sse::new(news).keep_alive(KeepAlive::new().interval(KEPT_ALIVE)).into_response()
}

async fn past(Path(revision): Path<u64>, (State(page), Extension(seat), Query(asks)): Asked) -> Response {
    let wanted = match asks.step.as_str() {
        "next" => page.film.neighbour(revision, true),
        "previous" => page.film.neighbour(revision, false),
        _ => {
            page.film.reaches(revision).await;
            Some(revision)
        }
    };
    wound(move || {
        let (range, marks, audience) = (page.film.range(), page.film.marks(), Audience { language: asks.lang, seat });
        page.look_at(wanted.unwrap_or(revision), asks.time, audience, |scene, revision, time| {
            let (first, last, parts) = (range.start(), range.end(), Sent::default().news(scene.regions(&marks)));
            Json(json!({"revision": revision, "time": time, "first": first, "last": last, "isEnd": wanted.is_none(), "parts": parts}))
        })
    })
    .await
}

async fn card((State(page), Extension(seat), Query(asks)): Asked) -> Response {
    let audience = Audience { language: asks.lang, seat };
    // Processes and links have no explanation, and without a quorum nothing has one. The card is shown anyway.
    let answer = tokio::time::timeout(PATIENCE, explain(&page, asks.revision, &asks.key))
        .await
        .ok()
        .and_then(Result::ok)
        .filter(|_| seat == Seat::Driver);
    wound(move || {
        let drawn = |scene: &Scene<'_>| Html(page::card(scene, &asks.key, answer.as_ref()).into_string());
        if let Some(revision) = asks.revision {
            return page.look_at(revision, asks.time, audience, |scene, _, _| drawn(scene));
        }
        let around = page.around.borrow().clone();
        page.film.look(|picture| drawn(&Scene::of(picture, &around, Moment::Now, audience)))
    })
    .await
}

async fn recording(State(page): State<Arc<Page>>, Query(asks): Query<Asks>) -> Response {
    let saved = [(header::CONTENT_DISPOSITION, "attachment; filename=\"squall-recording.html\"")];
    wound(move || (saved, Html(record(&page.film, &page.history, asks.lang)))).await
}

/// Runs `render` on a blocking thread, because seeking across many changes is slow.
async fn wound<T: IntoResponse + Send + 'static>(look: impl FnOnce() -> T + Send + 'static) -> Response {
    let looked = tokio::task::spawn_blocking(look).await;
    looked.map_err(|error| (StatusCode::INTERNAL_SERVER_ERROR, error.to_string())).into_response()
}

impl Page {
    /// Calls `render` with the context at a revision, the actual revision and its time.
    fn look_at<T>(
        &self,
        revision: u64,
        time: Option<i64>,
        audience: Audience,
        look: impl FnOnce(&Scene<'_>, u64, i64) -> T,
    ) -> T {
        self.film.look_at(revision, |picture, change| {
            let time = time.or(change.map(|change| change.author.time_ms)).unwrap_or(0);
            let (around, unseen) = (self.history.lock().at(time), self.film.unseen(picture.revision));
            look(
                &Scene::of(picture, &around, Moment::Past(change, unseen.as_deref()), audience),
                picture.revision,
                time,
            )
        })
    }
}

async fn why(State(page): State<Arc<Page>>, Path(revision): Path<u64>, Query(asks): Query<Asks>) -> Response {
    match explain(&page, Some(revision), &asks.key).await {
        Ok(answer) => format!("{} {answer}.", asks.key.rsplit('/').next().unwrap_or_default()).into_response(),
        Err(error) => (StatusCode::UNPROCESSABLE_ENTITY, format!("{error:#}")).into_response(),
    }
}

/// Explains what an object was waiting for at a revision, or is now.
async fn explain(page: &Page, revision: Option<u64>, key: &str) -> anyhow::Result<Answer> {
    let (collection, rest) = key.split_once('/').context("the key does not refer to an object")?;
    let (namespace, name) = rest.split_once('/').unwrap_or(("", rest));
    let (plural, group) = collection.split_once('.').unwrap_or((collection, ""));
    let kind = Kind::find(group, plural)
        .filter(|kind| squall_why::explains(kind.stored()))
        .context("this kind cannot be explained")?;
    let client = revision.map_or_else(|| page.client.clone(), |revision| page.client.at(revision));
    let object = Object::from_any(&client.get(&ResourceRef::object(kind, namespace, name), "").await?)?;
    let time = revision.and_then(|revision| page.film.time_of(revision));
    let time = time.and_then(|time| Timestamp::from_millisecond(time).ok()).unwrap_or_else(Timestamp::now);
    squall_why::explain_at(&client, &object, time).await?.context("this kind cannot be explained")
}

async fn act(State(page): State<Arc<Page>>, Submitted(form): Submitted<Form>) -> Response {
    let action = match form.act() {
        Ok(action) => action,
        Err(problem) => return (StatusCode::UNPROCESSABLE_ENTITY, problem).into_response(),
    };
    let (answer, done) = oneshot::channel();
    let gone = || (StatusCode::SERVICE_UNAVAILABLE, "the UI is shutting down").into_response();
    if page.hands.send((action, answer)).await.is_err() {
        return gone();
    }
    match done.await {
        Ok(Ok(receipt)) => receipt.into_response(),
        Ok(Err(problem)) => (StatusCode::UNPROCESSABLE_ENTITY, problem).into_response(),
        Err(_) => gone(),
    }
}
