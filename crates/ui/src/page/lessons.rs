//! Renders the current step of a lesson, or the list of lessons.

use maud::{Markup, html};

use super::RenderContext;
use super::console::render_command;
use super::region::Region;
use crate::environment::{Course, Phase};
use crate::lesson::{Step, StepAction};

/// Renders the running lesson, or the buttons that start one.
pub fn region(ctx: &RenderContext<'_>) -> Region {
    let (course, phase) = ctx.env.course;
    let content = match ctx.env.lesson.and_then(|number| Some((number, course.steps().get(number)?))) {
        Some((number, step)) => html! {
            div.step data-phase=(phase.attribute()) {
                progress value=(number) max=(course.steps().len() - 1) aria-label=(ctx.text(["progress", "진행 상황"])) {}
                h2 { (number + 1) ". " (ctx.text(step.title)) }
                (render_step(step, phase, ctx))
            }
        },
        None if ctx.can_act() => choice(ctx),
        None => html! {},
    };
    Region::single("lesson", &content)
}

fn choice(ctx: &RenderContext<'_>) -> Markup {
    html! {
        div.choice {
            h2 { (ctx.text(["Click anything to break it, or take a lesson", "무엇이든 눌러 장애를 내거나 실습해 보세요"])) }
            (ctx.button("", "lesson", "begin", ctx.text(["Why a Deployment beats rolling-update", "rolling-update보다 디플로이먼트가 나은 이유"])))
            p.soft { (ctx.text(["This lesson works in its own namespace, squall-lesson.", "이 실습은 전용 네임스페이스인 squall-lesson에서 진행됩니다."])) }
            (ctx.button("", "lesson", "test", ctx.text(["What would my users have seen?", "내 사용자는 무엇을 겪게 될까?"])))
        }
    }
}

fn render_step(step: &Step, phase: Phase, ctx: &RenderContext<'_>) -> Markup {
    let again = |class| ctx.button(class, "lesson", "again", ctx.text(["Set it up again", "이 단계 다시 준비하기"]));
    let end = match (step.button, ctx.env.course.0) {
        (None, _) => ["Close", "닫기"],
        (Some(_), Course::Chapter) => ["Leave and clean up", "정리하고 나가기"],
        (Some(_), Course::Manifests) => ["Leave", "나가기"],
    };
    let problem = match ctx.env.course.0 {
        Course::Chapter => [
            "The cluster is no longer in the state that this step needs.",
            "상태가 바뀌어 이 단계를 이어 갈 수 없습니다.",
        ],
        Course::Manifests => [
            "The test did not check the manifests. Its output says why.",
            "매니페스트를 테스트하지 못했습니다. 이유는 출력에 나와 있습니다.",
        ],
    };
    html! {
        @match phase {
            Phase::Reading => p { (ctx.text(step.text)) },
            // The text describes the state before the button was pressed.
            Phase::Doing => p.soft { (ctx.text(step.text)) },
            Phase::SettingUp => p.soft { (ctx.text(["The cluster is being set up for this step…", "이 단계에 맞게 클러스터를 준비하는 중…"])) },
            Phase::Astray => p.bad { (ctx.text(problem)) },
        }
        @if let Some((label, action)) = step.button.filter(|_| matches!(phase, Phase::Reading | Phase::Doing)) {
            @if ctx.can_act() {
                @if let StepAction::Run(line) = action { p { code { "$ squall " (line) } } }
                form.field method="post" action="do" {
                    @if action == StepAction::Test {
                        input name="word" type="text" placeholder="./k8s" aria-label=(ctx.text(["path of the manifests", "매니페스트 경로"]));
                    }
                    button.main name="lesson" value="do" disabled[phase == Phase::Doing] { (ctx.text(label)) }
                }
            }
        }
        @if phase == Phase::Astray { (again("main")) }
        div.ways {
            (ctx.button("quiet", "lesson", "leave", ctx.text(end)))
            @if matches!(phase, Phase::Doing | Phase::SettingUp) { (again("quiet")) }
        }
    }
}

/// Renders the output of `squall test`, which replaces the cluster diagram during its lesson.
pub fn test_output(ctx: &RenderContext<'_>) -> Region {
    let is_test_lesson = ctx.can_act() && ctx.env.lesson.is_some() && ctx.env.course.0 == Course::Manifests;
    let tests = ctx.env.commands.iter().rev().filter(|command| is_test_lesson && command.line.starts_with("test "));
    Region::single("answer", &html! { @for command in tests { article { (render_command(command, ctx)) } } })
}
