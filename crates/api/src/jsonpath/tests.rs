//! Tests of paths and templates.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::json;

use super::*;

fn render(template: &str) -> Result<String, String> {
    let value = json!({"items": [
        {"metadata": {"name": "a", "annotations": {"kubernetes.io/cause": "x y"}}, "n": 1, "list": [{"type": "Ready", "status": "True"}]},
        {"metadata": {"name": "b"}, "n": 2, "list": []},
    ]});
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let template = Template::parse(template)?;
    Ok(template.find(&value)?.into_iter().map(|found| Vec::from_iter(found.into_iter().map(text)).join(" ")).collect())
}

#[test]
fn templates_render_like_kubectl() {
    for (template, expected) in [
        ("{.items[0].metadata.name}", "a"),
        ("{.items[*].metadata.name}", "a b"),
        ("{range .items[*]}{.metadata.name}{\"\\t\"}{.n}{'\\n'}{end}", "a\t1\nb\t2\n"),
        ("{.items[0].nosuch}{.nosuch[3]}", ""),
        ("plain", "plain"),
        ("{.items[0].metadata.annotations.kubernetes\\.io/cause}", "x y"),
        ("{.items[0].list[?(@.type==\"Ready\")].status}", "True"),
        ("{.items[-1].n} {.items[0:1].n} {.items[::2].n} {.items[1,0].n}", "2 1 1 2 1"),
        ("{.items[*]['metadata.name', 'n']}", "a b 1 2"),
        ("{..name}", "a b"),
        ("{.items[0].list}", "[{\"status\":\"True\",\"type\":\"Ready\"}]"),
        ("{range .items[*]}{$.n}{@.n} {end}", "11 22 "),
        ("{range .items[*]}[{range .list[*]}{.type}{end}]{end}.", "[Ready][]."),
        ("{range .items[*]}{.n},", "1,2,,"),
        ("{\"say \\\"x\\\"\"}", "say \"x\""),
        ("{.items[?(@.metadata.name==\"a@b)\")].n}", ""),
        ("{.items[?(@.n >= 2)].n} {.items[?(@.metadata.annotations)].n}", "2 1"),
    ] {
        assert_eq!(render(template).as_deref(), Ok(expected), "{template}");
    }
}

#[test]
fn mistakes_are_errors() {
    for (template, expected) in [
        ("{.a", "unclosed action"),
        ("{end}", "not in range"),
        ("{.a[}", "unterminated array"),
        ("{.a[x]}", "invalid array index"),
        ("{\"x}", "unterminated quoted string"),
        ("{items[0].n}", "unrecognized identifier items"),
        ("{.items[2]}", "index 2, length 2"),
        ("{.items[1].list[0]}", "index 0, length 0"),
        ("{.items[0].n[0]}", "not array or slice"),
        ("{.items[?(@.n=='1')]}", "incompatible types"),
        ("{.items[::0]}", "step must be > 0"),
        (&"{range @}".repeat(1000), "nested too deeply"),
    ] {
        assert!(render(template).is_err_and(|error| error.contains(expected)), "{template}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 4096, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn any_text_gives_a_result_or_a_message(text in r#"(\[\?\(|\)\]|==|items|range|end|[ {}.\[\]'"\\,:*@09é-]){0,8}"#) {
        let result = render(&["{", &text, "}"].concat());
        prop_assert!(result.err().is_none_or(|message| !message.is_empty()));
    }
}

#[test]
fn is_simple_rejects_superlinear_paths() {
    for simple in [".a.b", ".status.conditions[?(@.type==\"a,b:[?(\")].status", ".a[0].b[*].c", "..name", "{.a}"] {
        assert!(is_simple(simple), "{simple}");
    }
    for complex in [".a[?@[?@.b]]", ".a[0,0]", ".a[:]", ".a[?($.b)]", "..a..b", ".a[*][*][*]", ".a[?(@.a==1||@.b==2)]"]
    {
        assert!(!is_simple(complex), "{complex}");
    }
}

#[test]
fn relaxed_path_needs_no_braces_or_dot() {
    assert!(Path::relaxed("").is_err() && Path::relaxed("{a}{b}").is_err());
    for text in ["a.b", ".a.b", "{a.b}", "{.a.b}"] {
        assert_eq!(Path::relaxed(text).unwrap().find(&json!({"a": {"b": 3}})).unwrap(), [&json!(3)]);
    }
}
