//! The lesson on `squall test`, which shows what users would see when manifests are deployed.
//!
//! The steps follow only the exit codes of the tests. A test that gives no verdict completes no step.

use super::{Step, StepAction, last_command};
use crate::environment::Environment;

/// The file that is tested if the user enters no path.
pub const SAMPLE: &str = "sample.yaml";
const TEST_FIXED: &str = "test fixed.yaml --only rollout,drain";
/// The exit code of a test that has a verdict, and no finding that `--fail-on` selects.
const NO_FINDINGS: i32 = 0;
/// The exit code of a test that has such a finding. For the first test, that is an error with a verified fix.
const FINDINGS: i32 = 1;

/// Returns the text of [`SAMPLE`]: the chapter's Deployment and Service. Its container also declares its port, without
/// which a readiness probe would be the user's decision instead of a verified fix.
pub fn sample() -> String {
    let chapter = include_str!("../../../../examples/chapter/kubia-deployment-and-service-v1.yaml");
    format!("{chapter}        ports:\n        - containerPort: 8080\n")
}

/// Returns the arguments of the command that tests the manifests at `path`.
pub fn test_args(path: &str) -> [&str; 8] {
    ["test", path, "--only", "rollout,drain", "--fail-on", "fixable", "--fixed", "fixed.yaml"]
}

/// Returns whether a command line is one of the lesson's, and not a test that the user has started.
pub fn is_own_test(line: &str) -> bool {
    line == TEST_FIXED || (line.starts_with("test ") && line.ends_with(" --fixed fixed.yaml"))
}

pub const STEPS: &[Step] = &[
    Step {
        holds: |_, env| !env.commands.iter().any(|command| is_own_test(&command.line)),
        title: ["Your own manifests", "내 매니페스트 테스트하기"],
        text: [
            "squall test deploys manifests to temporary clusters, and sends requests during a rollout and a drain. \
             Enter a file or directory, or leave the field empty for a sample. Your files and this cluster are not \
             changed.",
            "squall test는 매니페스트를 별도의 클러스터에 배포한 뒤, 요청을 보내면서 롤아웃과 드레인을 재현합니다. 파일이나 폴더 \
             경로를 입력하세요. 비워 두면 예제를 사용합니다. 내 파일과 이 클러스터는 바뀌지 않습니다.",
        ],
        button: Some((["Test them", "테스트하기"], StepAction::Test)),
    },
    Step {
        holds: |_, env| matches!(first_exit_code(env), Some(NO_FINDINGS | FINDINGS)),
        title: ["Read the result", "결과 읽기"],
        text: [
            "Each error shows how many requests were lost, why, and the change that fixes it. Squall has made the \
             verified changes in a copy of the manifests. Test the copy too.",
            "오류마다 요청이 몇 개나, 왜 유실됐는지와 수정 방법이 나옵니다. Squall이 검증된 수정을 반영한 사본을 만들어 \
             두었으니 사본도 테스트해 보세요.",
        ],
        button: Some((["Test the fixed copy", "수정본 테스트하기"], StepAction::Run(TEST_FIXED))),
    },
    Step {
        holds: |_, env| {
            let copy_exit_code = last_command(env, TEST_FIXED).and_then(|command| command.code);
            first_exit_code(env) == Some(NO_FINDINGS) || matches!(copy_exit_code, Some(NO_FINDINGS | FINDINGS))
        },
        title: ["Test before you deploy", "배포하기 전에 확인하기"],
        text: [
            "The output starts with the verdict. An error without a verified fix needs your decision. Without --only, \
             squall test also checks bad versions, node failures and a failover. In a pull request, its exit code \
             blocks changes that users would notice.",
            "판정은 출력의 맨 앞에 있습니다. 검증된 수정이 없는 오류는 직접 판단해야 합니다. --only를 빼면 잘못된 버전, 노드 \
             장애, 페일오버까지 재현합니다. 풀 리퀘스트에서 실행하면 사용자가 겪었을 문제를 종료 코드로 막을 수 있습니다.",
        ],
        button: None,
    },
];

/// Returns the exit code of the test of the user's manifests, once it has ended.
fn first_exit_code(env: &Environment) -> Option<i32> {
    env.commands.iter().find(|command| is_own_test(&command.line))?.code
}
