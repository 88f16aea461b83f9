//! The result for a terminal. What several apps have in common is said once.

use super::told::{Keep, Mend, Row, Told, ToldApp, Verdict};

/// The width of what happened, and of the number of lost requests.
const TITLE: usize = 27;
const LOST: usize = 10;
/// With more apps than these, each has a line, with the worst of its cases.
const APPS: usize = 3;
const WORST: usize = 4;

/// Returns what users saw while something happened.
#[must_use]
pub fn row(row: &Row) -> String {
    let lost = if row.requests == 0 { "-".to_owned() } else { format!("{} lost", row.lost) };
    format!("  {:<TITLE$}{lost:>LOST$}   {}", row.title, row.why).trim_end().to_owned()
}

/// Returns the whole result. Good manifests get a line, and what the test could not see.
#[must_use]
pub fn text(told: &Told) -> String {
    let mut lines = Vec::new();
    if told.verdict != Verdict::Pass {
        let in_short = told.apps.len() > APPS;
        lines.extend(told.apps.iter().flat_map(|app| if in_short { short(app) } else { long(app) }));
    }
    for (at, problem) in &told.refused {
        lines.push(format!("REFUSED  {at}: {problem}"));
    }
    let (proven, vain): (Vec<&Mend>, Vec<&Mend>) = told.mends.iter().partition(|mend| mend.is_proven);
    lines.extend(grouped(proven, |one, other| one.rule == other.rule).iter().flat_map(|group| mended(group)));
    for mend in vain {
        lines.push(format!("IN VAIN  {}:{}, {}: {} ({})", mend.file, mend.line, mend.about, mend.change, mend.tried));
    }
    if told.verdict != Verdict::Pass {
        let groups = grouped(told.keeps.iter().collect(), |one: &&Keep, other| one.text == other.text);
        lines.extend(groups.iter().filter_map(|group| kept(group)));
    }
    lines.extend(told.untested.iter().map(|untested| format!("NOT TESTED  {untested}")));
    lines.extend(told.assumed.iter().map(|assumed| format!("ASSUMED  {assumed}")));
    lines.extend(told.doubts.iter().map(|doubt| format!("DOUBT  {doubt}")));
    let verdict = match told.verdict {
        Verdict::Pass => "PASS",
        Verdict::Fail => "FAIL",
        Verdict::Inconclusive => "INCONCLUSIVE",
    };
    lines.push(format!("{verdict}: {} ({:.0} s)", told.sentence, told.seconds));
    lines.join("\n") + "\n"
}

/// An app with all of its cases.
fn long(app: &ToldApp) -> Vec<String> {
    let mut lines = vec![format!("{}: {}", app.title, app.about)];
    let mut above = "";
    for case in &app.rows {
        let is_repeated = !case.why.is_empty() && std::mem::replace(&mut above, &case.why) == case.why;
        lines.push(if is_repeated {
            row(&Row { why: "same cause as above".to_owned(), ..case.clone() })
        } else {
            row(case)
        });
        let log = case.causes.first().filter(|_| !is_repeated).map_or(&[][..], |cause| &cause.log);
        lines.extend(log.iter().map(|line| format!("      | {line}")));
    }
    lines.extend(app.unsettled.iter().map(|why| format!("  never works   {}", why.replace('\n', "\n    "))));
    lines
}

/// An app on one line.
fn short(app: &ToldApp) -> Vec<String> {
    let mut bad: Vec<&Row> = app.rows.iter().filter(|row| row.lost > 0 || row.is_bad).collect();
    bad.sort_by_key(|row| std::cmp::Reverse(row.lost));
    let cases: Vec<String> = bad.iter().take(WORST).map(|row| format!("{} {}", row.question, row.lost)).collect();
    let more = if bad.len() > WORST { ", …" } else { "" };
    let text = match &app.unsettled {
        Some(why) => format!("never works: {}", why.lines().next().unwrap_or_default()),
        None if bad.is_empty() => format!("no errors in {} cases", app.rows.len()),
        None => format!("lost in {} of {} cases: {}{more}", bad.len(), app.rows.len(), cases.join(", ")),
    };
    vec![format!("{}: {}; {text}", app.title, app.about)]
}

/// Groups what belongs together, in the order in which it first appears.
fn grouped<T>(items: Vec<T>, belong: impl Fn(&T, &T) -> bool) -> Vec<Vec<T>> {
    let mut groups: Vec<Vec<T>> = Vec::new();
    for item in items {
        match groups.iter_mut().find(|group| group.first().is_some_and(|first| belong(first, &item))) {
            Some(group) => group.push(item),
            None => groups.push(vec![item]),
        }
    }
    groups
}

/// A change for an app, or one of the same kind for several.
fn mended(group: &[&Mend]) -> Vec<String> {
    let Some(first) = group.first() else { return Vec::new() };
    let change = first.change.lines().map(|line| format!("        {line}"));
    let at = format!("{}:{}, {}", first.file, first.line, first.about);
    if group.len() == 1 {
        let mut lines = vec![format!("MEND  {at}: {}", first.why)];
        lines.extend(change);
        lines.push(format!("      tried: {}", first.tried));
        return lines;
    }
    let (before, after) =
        group.iter().fold((0, 0), |(before, after), mend| (before + mend.sums.0, after + mend.sums.1));
    let others: Vec<String> =
        group.iter().skip(1).map(|mend| format!("{} ({}:{})", mend.app, mend.file, mend.line)).collect();
    let whose = if first.about.starts_with("container ") { format!(" of {}", first.app) } else { String::new() };
    let mut lines = vec![format!("MEND  {at}{whose}: {}", first.why)];
    lines.extend(change);
    lines.push(format!("      and so for {}", others.join(", ")));
    lines.push(format!("      tried in all of them: {before} → {after}"));
    lines
}

/// Formats a problem that no field solves, with all apps that have it.
fn kept(group: &[&Keep]) -> Option<String> {
    let first = group.first()?;
    let apps: Vec<&str> = group.iter().map(|keep| keep.app.as_str()).collect();
    let tried = group.iter().find(|keep| !keep.tried.is_empty());
    let tried = tried.map(|keep| format!(" (tried for {}: {})", keep.app, keep.tried)).unwrap_or_default();
    Some(format!("KEEP  {}: {}{tried}", apps.join(", "), first.text))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mend(app: &str, line: u64) -> Mend {
        let text = str::to_owned;
        Mend {
            rule: text("pre-stop"),
            app: text(app),
            file: text("k8s/all.yaml"),
            line,
            about: text("container web"),
            why: text("pods end while they are still sent requests"),
            change: text("lifecycle: {preStop: {sleep: {seconds: 5}}}"),
            tried: text("drain 8 → 0"),
            is_proven: true,
            sums: (8, 0),
        }
    }

    #[test]
    fn a_cause_is_named_again_after_another_one() {
        let case = |why: &str| Row {
            question: String::new(),
            title: String::new(),
            requests: 9,
            lost: 1,
            why: why.to_owned(),
            is_bad: true,
            evidence: Default::default(),
            causes: Vec::new(),
        };
        let rows = ["early", "", "early", "dead", "early"].map(case).into();
        let app = ToldApp { title: String::new(), about: String::new(), at: String::new(), rows, unsettled: None };
        let lines = long(&app);
        let ends: Vec<&str> = lines.iter().skip(1).filter_map(|line| line.split_whitespace().last()).collect();
        assert_eq!(ends, ["early", "lost", "above", "dead", "early"]);
    }

    #[test]
    fn what_several_apps_have_in_common_is_said_once() {
        let all = [mend("web", 7), mend("cart", 30), mend("ads", 60)];
        let lines = mended(&all.iter().collect::<Vec<_>>());
        let expected = [
            "MEND  k8s/all.yaml:7, container web of web: pods end while they are still sent requests",
            "        lifecycle: {preStop: {sleep: {seconds: 5}}}",
            "      and so for cart (k8s/all.yaml:30), ads (k8s/all.yaml:60)",
            "      tried in all of them: 24 → 0",
        ];
        assert_eq!(lines, expected);
        assert_eq!(mended(&[&all[0]]).last().unwrap(), "      tried: drain 8 → 0");
        let groups = grouped(vec![1, 2, 3, 4], |one, other| one % 2 == other % 2);
        assert_eq!(groups, [[1, 3], [2, 4]]);
    }
}
