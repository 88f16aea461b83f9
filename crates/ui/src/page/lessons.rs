//! Renders the current step of a lesson, or the list of lessons.

use maud::{Markup, html};

use super::Scene;
use super::console::of_command;
use super::region::Region;
use crate::lesson::{Deed, Step};
use crate::surroundings::{Course, Phase};

/// Renders the running lesson, or the buttons that start one.
pub fn region(scene: &Scene<'_>) -> Region {
    let (course, phase) = scene.around.course;
    let content = match scene.around.lesson.and_then(|number| Some((number, course.steps().get(number)?))) {
        Some((number, step)) => html! {
            div.step data-phase=(format!("{phase:?}")) {
                progress value=(number) max=(course.steps().len() - 1) aria-label=(scene.text(["progress", "진행 상황"])) {}
                h2 { (number + 1) ". " (scene.text(step.title)) }
                (of_step(step, phase, scene))
            }
        },
        None if scene.can_act() => choice(scene),
        None => html! {},
    };
    Region::of_one("lesson", &content)
}

fn choice(scene: &Scene<'_>) -> Markup {
    html! {
        div.choice {
            h2 { (scene.text(["Click anything to break it, or take a lesson", "무엇이든 눌러 장애를 내거나 실습해 보세요"])) }
            (scene.button("", ("lesson", "begin"), scene.text(["Why a Deployment beats rolling-update", "rolling-update보다 디플로이먼트가 나은 이유"])))
            p.soft { (scene.text(["This first deletes the Service and Deployment named kubia, and heals all faults.", "시작할 때 kubia 서비스와 디플로이먼트를 지우고 모든 장애를 복구합니다."])) }
            (scene.button("", ("lesson", "test"), scene.text(["What would my users have seen?", "내 사용자는 무엇을 겪게 될까?"])))
        }
    }
}

fn of_step(step: &Step, phase: Phase, scene: &Scene<'_>) -> Markup {
    let again =
        |class| scene.button(class, ("lesson", "again"), scene.text(["Set it up again", "이 단계 다시 준비하기"]));
    let end = match (step.button, scene.around.course.0) {
        (None, _) => ["Close", "닫기"],
        (Some(_), Course::Chapter) => ["Leave and clean up", "정리하고 나가기"],
        (Some(_), Course::Manifests) => ["Leave", "나가기"],
    };
    html! {
        @match phase {
            Phase::Reading => p { (scene.text(step.text)) },
            // The text describes the state before the button was pressed.
            Phase::Doing => p.soft { (scene.text(step.text)) },
            Phase::SettingUp => p.soft { (scene.text(["The cluster is being set up for this step…", "이 단계에 맞게 클러스터를 준비하는 중…"])) },
            Phase::Astray => p.bad { (scene.text(["The cluster is no longer in the state that this step needs.", "상태가 바뀌어 이 단계를 이어 갈 수 없습니다."])) },
        }
        @if let Some((words, deed)) = step.button.filter(|_| matches!(phase, Phase::Reading | Phase::Doing)) {
            @if let Deed::Run(line) = deed { p { code { "$ squall " (line) } } }
            @if scene.can_act() {
                form.field method="post" action="do" {
                    @if deed == Deed::Test {
                        input name="word" type="text" placeholder="./k8s" aria-label=(scene.text(["path of the manifests", "매니페스트 경로"]));
                    }
                    button.main name="lesson" value="do" disabled[phase == Phase::Doing] { (scene.text(words)) }
                }
            }
        }
        @if phase == Phase::Astray { (again("main")) }
        div.ways {
            (scene.button("quiet", ("lesson", "leave"), scene.text(end)))
            @if matches!(phase, Phase::Doing | Phase::SettingUp) { (again("quiet")) }
        }
    }
}

/// Renders the output of `squall test`, which replaces the cluster diagram during its lesson.
pub fn answer(scene: &Scene<'_>) -> Region {
    let is_taught = scene.around.lesson.is_some() && scene.around.course.0 == Course::Manifests;
    let tests = scene.around.commands.iter().rev().filter(|command| is_taught && command.line.starts_with("test "));
    Region::of_one("answer", &html! { @for command in tests { article { (of_command(command, scene)) } } })
}
