//! The story in the README: a sweep finds the window, names the remedy, and passes with it.

use regex::Regex;
use squall_tests::markdown::Document;

use crate::project::Project;

const MAX_LINES: usize = 40;

/// Returns the words of a text. Counts of cells depend on how many steps the controllers need.
fn words(text: &str) -> String {
    let text = Vec::from_iter(text.split_whitespace()).join(" ");
    Regex::new(r"(none|\d+) of \d+|\d+ cells")
        .unwrap()
        .replace_all(&text, |found: &regex::Captures<'_>| if found[0].starts_with("none") { "none" } else { "some" })
        .into_owned()
}

#[tokio::test]
async fn sweep_names_the_remedy_and_passes_with_it() {
    let Some(project) = Project::new() else { return };
    let readme = Document::parse(include_str!("../../../README.md"));
    let story = readme.code_blocks.iter().filter(|block| block.language == "text" && block.code.starts_with("$ "));
    let story = String::from_iter(story.map(|block| format!("\n{}", block.code))).replace("\\\n", "");
    let mut codes = Vec::new();
    for (command, shown) in story.split("\n$ ").skip(1).map(|part| part.split_once('\n').unwrap_or((part, ""))) {
        let output = project.shell(command).await;
        assert!(output.stdout.lines().count() <= MAX_LINES && !output.stdout.contains(" #1"), "{}", output.stdout);
        let printed = words(&output.stdout);
        let mut rest = printed.as_str();
        for part in shown.split("...").map(words) {
            rest = rest.split_once(&part).unwrap_or_else(|| panic!("{command}: no {part:?} in\n{}", output.stdout)).1;
        }
        codes.push(output.code);
    }
    assert_eq!(codes, [0, 3, 0]);
    assert_eq!(
        std::fs::read_to_string(project.path("helm-deploy.sh")).unwrap(),
        include_str!("../../../examples/helm-deploy.sh")
    );
}
