//! Finds the template and the line that each rendered object comes from.

use std::collections::HashMap;
use std::path::PathBuf;

use squall_api::location::SourceLocation;
use squall_api::manifest;

use super::dialect;
use super::failure::Position;
use crate::boundary::Boundary;
use crate::sources::{paths, separators, template};
use crate::target::{Document, Location, ReadError, Target};

/// What Helm prints before the output of each template.
pub const SOURCE_MARKER: &str = "---\n# Source: ";

/// The templates of a chart. Each is read once.
pub struct Origins {
    chart: PathBuf,
    /// The path of `Chart.yaml`, or of the chart's archive. Some templates are not files on disk, such as the templates
    /// of packaged subcharts. This path serves as their location.
    definition: PathBuf,
    boundary: Boundary,
    templates: HashMap<String, Template>,
}

struct Template {
    file: String,
    by_kind: HashMap<String, Candidates>,
    by_title: HashMap<String, SourceLocation>,
    /// The position for an object whose `kind` does not appear literally in the template.
    fallback: SourceLocation,
}

/// The positions of the objects of one kind in a template.
#[derive(Default)]
struct Candidates {
    positions: Vec<SourceLocation>,
    used: usize,
}

impl Origins {
    /// Returns the origins of the chart at a path.
    pub fn new(chart: PathBuf, definition: PathBuf, boundary: Boundary) -> Self {
        Self { chart, definition, boundary, templates: HashMap::new() }
    }

    /// Adds the objects in the output of `helm template` to a [target](crate::target).
    pub fn read(&mut self, output: &str, target: &mut Target) {
        for (number, chunk) in output.split(SOURCE_MARKER).enumerate() {
            let (source, text) = if number == 0 { ("", chunk) } else { chunk.split_once('\n').unwrap_or((chunk, "")) };
            let parse = |text: &str| match self
                .boundary
                .aliases
                .admit(&format!("document {number} of {}", target.name), text)
            {
                Ok(()) => manifest::located_documents_lenient(text),
                Err(error) => (Vec::new(), vec![manifest::SyntaxError { line: 1, message: error.to_string() }]),
            };
            let (mut documents, mut errors) = parse(text);
            if let Some(error) = errors.first() {
                (documents, errors) = parse(&dialect::standardized(text, error));
            }
            errors.extend(separators::missing(text));
            let template = self.template(source);
            for (json, position) in documents {
                let mut document = Document::parsed(json, &template.file, position);
                document.position = template.position_of(&document);
                if let Some(key) = &mut document.duplicate_key {
                    key.line = document.position.line("").max(1);
                }
                document.is_from_crds = is_in_crds(source);
                target.documents.push(document);
            }
            target.errors.extend(errors.into_iter().map(|error| ReadError {
                location: Location { file: template.file.clone(), line: template.fallback.line("").max(1) },
                message: format!("the rendered template cannot be read: {}", error.message),
            }));
        }
    }

    /// Converts a position from a Helm error to a file location.
    pub fn locate(&mut self, position: &Position) -> Location {
        let line = position.line.filter(|_| self.file_of(&position.source).is_some());
        let template = self.template(&position.source);
        Location { file: template.file.clone(), line: line.unwrap_or_else(|| template.fallback.line("").max(1)) }
    }

    fn file_of(&self, source: &str) -> Option<PathBuf> {
        // `source` starts with the chart's name, which may differ from the name of its directory. A template can print
        // a fake `# Source:` line, so the path is untrusted.
        let file = source.split_once('/').map(|(_, inner)| self.chart.join(inner));
        file.filter(|file| file.is_file() && self.boundary.permits(file))
    }

    fn template(&mut self, source: &str) -> &mut Template {
        let file = self.file_of(source);
        self.templates.entry(source.to_owned()).or_insert_with(|| match file {
            Some(file) => Template::new(paths::display(&file), &self.boundary.text(&file).unwrap_or_default()),
            None => {
                let subchart = source.split('/').nth(2).unwrap_or_default();
                let text = self.boundary.text(&self.definition).unwrap_or_default();
                let declares = |line: &str| {
                    let line = line.trim_start_matches([' ', '-']);
                    ["name", "alias"].iter().any(|key| template::top_level_value(line, key) == Some(subchart))
                };
                let line = (1..).zip(text.lines()).find(|(_, line)| declares(line)).map_or(1, |(number, _)| number);
                Template {
                    fallback: template::position_at(line),
                    ..Template::new(paths::display(&self.definition), "")
                }
            }
        })
    }
}

/// Whether a path such as `web/charts/db/crds/a.yaml` is in the directory `crds` of its chart or subchart.
pub fn is_in_crds(source: &str) -> bool {
    source.split('/').skip(1).step_by(2).find(|directory| *directory != "charts") == Some("crds")
}

impl Template {
    fn new(file: String, text: &str) -> Self {
        let outlines = template::outlines(text);
        let computed = outlines.iter().find(|outline| outline.kind == "x").or(outlines.first());
        let fallback = computed.map_or_else(|| template::position_at(1), |outline| outline.position.clone());
        let mut template = Self { file, by_kind: HashMap::new(), by_title: HashMap::new(), fallback };
        for outline in outlines {
            template.by_title.entry(format!("{} {}", outline.kind, outline.name)).or_insert(outline.position.clone());
            template.by_kind.entry(outline.kind).or_default().positions.push(outline.position);
        }
        template
    }

    /// Returns the position of a rendered object in the template.
    ///
    /// The first choice is a position with the same kind and name. Otherwise, each call takes the next position with
    /// that kind. Positions are reused cyclically, because a template loop renders several objects from one position.
    fn position_of(&mut self, document: &Document) -> SourceLocation {
        let Some(candidates) = self.by_kind.get_mut(document.kind()) else { return self.fallback.clone() };
        let next = candidates.positions.get(candidates.used % candidates.positions.len().max(1));
        candidates.used += 1;
        self.by_title.get(&document.title()).or(next).unwrap_or(&self.fallback).clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sources::tests::Tree;

    #[test]
    fn objects_have_the_file_and_line_of_their_template() {
        let tree = Tree::new(&[
            ("Chart.yaml", "name: shop\ndependencies:\n- name: redis\n"),
            ("templates/a.yaml", "{{- if .on }}\nkind: A\nspec: {{ .a }}\n---\nkind: A\n\nspec: b\n{{- end }}\n"),
            ("templates/b.yaml", "{{ include \"b\" . }}\n"),
        ]);
        let sources = ["templates/a.yaml", "templates/a.yaml", "templates/b.yaml", "charts/redis/templates/c.yaml"];
        let output = sources.map(|source| format!("---\n# Source: shop/{source}\nkind: A\nspec: 1\n")).concat();
        let mut target = Target::default();
        Origins::new(tree.path(""), tree.path("Chart.yaml"), tree.boundary()).read(&output, &mut target);
        let locations: Vec<_> =
            target.documents.iter().map(|document| tree.short(document.location("/spec"))).collect();
        assert_eq!(locations, ["templates/a.yaml:3", "templates/a.yaml:7", "templates/b.yaml:1", "Chart.yaml:3"]);
    }
}
