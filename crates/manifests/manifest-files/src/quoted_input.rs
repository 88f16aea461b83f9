//! Removes quoted input from the error messages of Helm, kustomize and the YAML parser.

/// What is printed in place of a value.
pub const REDACTED: &str = "***";
/// The delimiters around each quotation of the input in an error message. An empty closing delimiter means that the
/// quotation runs to the end of the message.
const QUOTATIONS: [[&str; 2]; 8] = [
    ["literal sources [", ", expected key=value"],
    ["]: line [", ""],
    ["with config: `", "`: "],
    ["from [patch: \"", "\"]"],
    ["--set data: key \"", "\" has no value"],
    ["unknown anchor '", "' referenced"],
    ["cannot decode ", " as a !!"],
    ["invalid map key: ", ""],
];

/// Removes the quoted input from an error message. The input could not be parsed, so there is no way to tell whether
/// the quotation contains a password.
pub fn without_quoted_input(message: &str) -> String {
    QUOTATIONS.iter().fold(message.to_owned(), |message, [opening, closing]| {
        let Some((before, rest)) = message.split_once(opening) else { return message };
        let Some((_, after)) = rest.rsplit_once(closing) else { return message };
        format!("{before}{opening}{REDACTED}{closing}{after}")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_lose_only_the_input_that_they_quote() {
        for template in [
            "loading KV pairs: literal sources [{}, expected key=value",
            "loading KV pairs: env source files: [.env]: line [{}",
            "PatchTransformer with config: `{}`: unable to parse SM or JSON patch from [patch: \"{}\"]",
            "failed parsing --set data: key \"{}\" has no value",
            "yaml: unknown anchor '{}' referenced in File: a.yaml",
            "yaml: cannot decode {} as a !!int",
            "yaml: invalid map key: {}",
            "cannot decode the response",
        ] {
            let redacted = template.replace("{}", REDACTED);
            assert_eq!(without_quoted_input(&template.replace("{}", "a=hunter2\n]: ' \"b")), redacted);
            assert_eq!(without_quoted_input(&redacted), redacted);
        }
    }
}
