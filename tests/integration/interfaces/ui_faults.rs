//! Tests what the web UI shows of faults and their remedies, now and in the past.

use rustix::process::Signal;
use squall_client::wait_for;
use squall_tests::processes::send_signal;
use squall_tests::{Ctl, Scratch};

use crate::ui::{Session, UiServer, open_ui};

const CHAPTER_APP: &str = include_str!("../../../examples/chapter/kubia-rc-and-service-v1.yaml");

async fn run_all(ctl: &Ctl, commands: &[&str]) -> anyhow::Result<()> {
    for command in commands {
        ctl.succeed(command).await?;
    }
    Ok(())
}

/// Starts a cluster with the Deployment `web`. Its writes are repeated if a busy machine causes an election.
async fn start_web(ctl: &Ctl, apiservers: usize) -> anyhow::Result<()> {
    let up = format!("cluster up --detach --recovery squall --apiservers {apiservers}");
    run_all(ctl, &[&up, "create deployment web --image=luksa/kubia:v1", "rollout status deployment web"]).await
}

async fn open_session(ctl: &Ctl) -> anyhow::Result<(UiServer, Session)> {
    let mut server = UiServer::start(ctl, "ui")?;
    let session = Session::open(&server.link().await?).await?;
    Ok((server, session))
}

/// Waits for the mark whose description has `text`, and returns the page at that mark, without the other marks.
async fn page_at_mark(session: &Session, text: &str) -> anyhow::Result<String> {
    let mark = regex::Regex::new(&format!(r#"data-revision="(\d+)" data-time="(\d+)" data-tip="[\d:]+ [^":]*{text}"#))?;
    let find = async || {
        let page = session.live().await.map_err(|error| error.to_string())?;
        mark.captures(&page).map(|found| format!("at/{}?time={}", &found[1], &found[2])).ok_or(page)
    };
    page_at(session, &wait_for(&format!("the mark {text}"), find).await?).await
}

async fn page_at(session: &Session, path: &str) -> anyhow::Result<String> {
    let marks = regex::Regex::new(r#"<div id="marks">.*?</div>"#)?;
    Ok(marks.replace(&session.get(path).await?.replace('\\', ""), "").into_owned())
}

#[tokio::test]
async fn every_kind_of_fault_has_its_mark_and_period_in_a_later_ui() {
    let (_dir, ctl) = Scratch::new().unwrap();
    start_web(&ctl, 3).await.unwrap();
    // Each row has a fault, a part of its description, and what else the page must show at its mark.
    let faults = [
        ("kill node-2", "kill node-2", "2 of 3 nodes up"),
        ("terminate controller-manager-1", "terminate controller-manager-1", "member dead"),
        ("pause apiserver-2", "pause apiserver-2", "member frozen"),
        ("restart apiserver-2", "restart apiserver-2", "member dead"),
        ("tear apiserver-1", "kill apiserver-1 and tear", "member dead"),
        ("cut client any --for 1ms", "cut client", "link cut"),
        ("slow apiserver-0 apiserver-1 --delay 1ms", "slow down apiserver-0", "wire slow"),
        ("slow-disk apiserver-0 --sync 1ms", "each fsync of apiserver-0", "broken"),
        ("full-disk apiserver-2", "the disk of apiserver-2", "broken"),
        ("clock node-1 1s", "the clock of node-1", ""),
        ("hold controller-leader", "controller-leader sees no watch events", "broken"),
        ("api --agent robot --answer 409 --for 1ms", "gets 409", ""),
        ("lose-response 'POST pods #9' --for 1ms", "lose the response", ""),
        ("hang node-1", "the runtime of node-1", ""),
        ("unready deployment/web", "make deployment/web", "errs"),
        ("fail deployment/web", "fail deployment/web", "errs"),
        ("kill deployment/web", "kill deployment/web", "errs"),
        ("delete deployment/web", "delete deployment/web", "errs"),
    ];
    for kind in squall_lab::faults::all().iter().map(|info| (info.generate)(&mut fastrand::Rng::with_seed(1)).name()) {
        // Only a scenario has a client to cancel.
        assert!(kind == "cancel" || faults.iter().any(|(fault, ..)| fault.starts_with(&format!("{kind} "))), "{kind}");
    }
    for (fault, ..) in faults {
        let injection = ctl.command("fault").args(shlex::split(fault).unwrap()).output().await.unwrap();
        assert!(injection.status.success(), "{fault}: {injection:?}");
        ctl.succeed("fault heal --all").await.unwrap();
    }
    let (_server, session) = open_session(&ctl).await.unwrap();
    for (fault, text, effect) in faults {
        let page = page_at_mark(&session, text).await.unwrap();
        assert!(page.contains(text) && page.contains(effect), "{fault}: {page}");
        assert!(page.contains("member unrecorded") && !page.contains("follower"), "{fault}: {page}");
    }
    let healed = page_at_mark(&session, "ended: kill node-2").await.unwrap();
    assert!(healed.contains(r#"<div id="faults-all"></div>"#) && !healed.contains("dead"), "{healed}");
    page_at_mark(&session, r"web-\S+ deleted").await.unwrap();
}

#[tokio::test]
async fn past_follows_revisions_after_a_skewed_clock() {
    let (_dir, ctl) = Scratch::new().unwrap();
    ctl.succeed("cluster up --detach --apiservers 1").await.unwrap();
    let (_running, watching) = open_session(&ctl).await.unwrap();
    watching.wait_for_texts(&["Raft leader"]).await.unwrap();
    let mut periods = Vec::new();
    let faults = [("clock raft-leader 90s", "the clock of"), ("kill node-1", "kill node-1")];
    for (index, (fault, text)) in faults.into_iter().enumerate() {
        ctl.succeed(&format!("fault {fault}")).await.unwrap();
        let write = format!("create configmap c{index} -o jsonpath={{.metadata.resourceVersion}}");
        periods.push((ctl.succeed(&write).await.unwrap().stdout, text));
        ctl.succeed("fault heal --all").await.unwrap();
    }
    let (_restarted, later) = open_session(&ctl).await.unwrap();
    for session in [watching, later] {
        page_at_mark(&session, "ended: kill node-1").await.unwrap();
        for (revision, active) in &periods {
            let page = page_at(&session, &format!("at/{revision}")).await.unwrap();
            assert!(faults.iter().all(|(_, text)| page.contains(text) == (text == active)), "{active}: {page}");
        }
    }
}

#[tokio::test]
async fn healing_works_while_a_fault_on_pods_waits_for_a_quorum() {
    let (_dir, ctl) = Scratch::new().unwrap();
    start_web(&ctl, 3).await.unwrap();
    let (_server, session) = open_session(&ctl).await.unwrap();

    // Dead apiservers cannot elect a leader, so there is nothing to wait for.
    ctl.succeed("fault kill apiserver-1 apiserver-2").await.unwrap();
    session.post("run=fault+kill+deployment/web").await.unwrap();
    session.wait_for_texts(&["the apiservers have no quorum", "the objects may be stale"]).await.unwrap();
    assert!(session.post("heal=").await.unwrap().contains("healed"));

    run_all(&ctl, &["fault cut apiserver-1 any", "fault cut apiserver-2 any"]).await.unwrap();
    session.wait_for_texts(&["No apiserver leader"]).await.unwrap();
    let waiting = ctl.start("fault unready deployment/web").unwrap();
    ctl.wait_for_text("fault list", "unready-1").await.unwrap();
    assert!(session.post("heal=unready-1").await.unwrap().contains("it had not started"));
    let output = squall_tests::Output::collect(waiting).await.unwrap();
    assert!(output.stderr.contains("the fault was ended by another command"), "{output:?}");
    // A second click is no error.
    assert!(session.post("heal=unready-1").await.unwrap().starts_with("HTTP/1.1 200"));
    ctl.succeed("fault heal --all").await.unwrap();
}

#[tokio::test]
async fn members_outlive_the_page_and_the_page_outlives_its_cluster() {
    let (_dir, ctl) = Scratch::new().unwrap();
    start_web(&ctl, 3).await.unwrap();
    let (server, session) = open_session(&ctl).await.unwrap();
    for action in ["inject=kill&of=apiserver-2", "heal=apiserver-2", "inject=pause&of=apiserver-2"] {
        assert!(session.post(action).await.unwrap().starts_with("HTTP/1.1 200"), "{action}");
    }
    server.stop().await.unwrap();
    let (_server, session) = open_session(&ctl).await.unwrap();
    session.wait_for_texts(&["apiserver-2 is frozen", "deployments.apps/default/web"]).await.unwrap();

    ctl.succeed("cluster down").await.unwrap();
    session.wait_for_texts(&["The cluster is stopped"]).await.unwrap();
    run_all(&ctl, &["cluster down --delete", "cluster up --detach --nodes 1"]).await.unwrap();
    session.wait_for_texts(&["This cluster was deleted", "0 of 0 pods"]).await.unwrap();
}

#[tokio::test]
async fn fix_of_why_stays_beside_a_harmless_fault_and_is_not_shared() {
    let (_dir, ctl) = Scratch::new().unwrap();
    start_web(&ctl, 1).await.unwrap();
    let mut server = UiServer::start(&ctl, "ui --share 127.0.0.1:0").unwrap();
    let owner = Session::open(&server.link().await.unwrap()).await.unwrap();
    let viewer = Session::read_only(&server.link().await.unwrap()).unwrap();
    for (revision, tag) in [("2", "v8"), ("3", "v9")] {
        ctl.succeed(&format!("set image deployment web kubia=luksa/kubia:{tag}")).await.unwrap();
        ctl.wait_for_text("rollout history deployment web", &format!("\n{revision} ")).await.unwrap();
    }
    ctl.succeed("fault slow deployment/web any --delay 20ms").await.unwrap();
    let stuck = ["slow down deployment/web", "stuck: the image cannot be pulled"];
    owner.wait_for_texts(&[&stuck[..], &["--to-revision=1"]].concat()).await.unwrap();

    let has_advice = |page: &str| ["--to-revision", "class=\"remedy", "class=\"why"].iter().any(|it| page.contains(it));
    viewer.wait_for_texts(&stuck).await.unwrap();
    let shared =
        [viewer.live().await, viewer.get("card?key=deployments.apps/default/web").await, owner.get("recording").await];
    for page in shared.map(|page| page.unwrap().replace('\\', "")) {
        assert!(page.contains(stuck[1]) && !has_advice(&page), "{page}");
    }

    // A simulation can reproduce this cause, so it tries the fix.
    let unschedulable = r#"patch deployment web -p {"spec":{"template":{"spec":{"nodeSelector":{"disk":"ssd"}}}}}"#;
    run_all(&ctl, &["rollout undo deployment web --to-revision=1", "rollout status deployment web", unschedulable])
        .await
        .unwrap();
    owner.wait_for_texts(&["a pod fits on no node", "Verified fix"]).await.unwrap();
}

#[tokio::test]
async fn half_done_update_shows_its_client_and_is_resumed_by_a_click() {
    let (dir, ctl) = Scratch::new().unwrap();
    ctl.succeed("cluster up --detach --apiservers 1").await.unwrap();
    std::fs::write(dir.path().join("app.yaml"), CHAPTER_APP).unwrap();
    let Some((_server, browser)) = open_ui(&ctl).await.unwrap() else { return };
    browser.click("#run").await.unwrap();
    browser.type_text("ctl create -f app.yaml").await.unwrap();
    browser.click("#run + button").await.unwrap();
    browser.wait_for_text("complete: 3 of 3 run v1").await.unwrap();

    // The client of another namespace, with the same names, stays alive.
    run_all(&ctl, &["create namespace other", "create -f app.yaml -n other"]).await.unwrap();
    let update = "rolling-update kubia-v1 kubia-v2 --image=luksa/kubia:v2 --update-period=24h";
    let _other = ctl.start(&format!("{update} -nother")).unwrap();
    let mut client = ctl.start(update).unwrap();
    browser.wait_for_text(&format!("Its client runs (PID {}).", client.id().unwrap())).await.unwrap();
    browser.wait_for_text("1 of 3: only a client").await.unwrap();
    send_signal(client.id(), Signal::KILL).unwrap();
    client.wait().await.unwrap();
    browser.wait_for_text("No client on this machine drives it.").await.unwrap();
    browser.click(".fix [value*='rolling-update kubia-v1 kubia-v2 -n default']").await.unwrap();
    browser.wait_until("document.body.innerText.split('Its client runs').length === 3").await.unwrap();
}

#[tokio::test]
async fn no_mark_covers_another() {
    let (_dir, ctl) = Scratch::new().unwrap();
    ctl.succeed("cluster up --detach --apiservers 1 --nodes 1").await.unwrap();
    for _ in 0..15 {
        ctl.succeed("fault cut client any --for 1ms").await.unwrap();
    }
    let Some((_server, browser)) = open_ui(&ctl).await.unwrap() else { return };
    let clickable = "[...document.querySelectorAll('#marks button')].filter((mark) => {
        const box = mark.getBoundingClientRect();
        return document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2) === mark;
    }).length";
    for width in [1280, 390] {
        browser.resize(width, 800).await.unwrap();
        browser.wait_until(&format!("{clickable} >= 30")).await.unwrap();
    }
}
