//! The regions of the page. Regions and their items have element IDs, so a browser is sent only the elements that
//! changed.

use std::collections::HashMap;

use maud::{Markup, html};

/// A region of the page.
#[derive(Debug)]
pub struct Region {
    /// The id of its element.
    pub id: &'static str,
    /// The items in order, each with its element ID and its markup.
    pub items: Vec<(String, Markup)>,
}

impl Region {
    /// Creates a region with a single item. The item's ID is the region's ID followed by `-all`.
    pub fn single(id: &'static str, content: &Markup) -> Self {
        let item = format!("{id}-all");
        let markup = html! { div id=(item) { (content) } };
        Self { id, items: vec![(item, markup)] }
    }

    fn render(&self) -> String {
        let region = html! { div id=(self.id) { @for (_, item) in &self.items { (item) } } };
        region.into_string()
    }
}

/// The elements that a browser has received.
#[derive(Debug, Default)]
pub struct ClientState {
    /// The ids of the items of each region.
    order: HashMap<&'static str, Vec<String>>,
    items: HashMap<String, String>,
}

impl ClientState {
    /// Returns the ID and markup of each element that changed since the last call.
    pub fn diff(&mut self, regions: Vec<Region>) -> Vec<(String, String)> {
        let mut changed = Vec::new();
        for region in regions {
            let order: Vec<String> = region.items.iter().map(|(id, _)| id.clone()).collect();
            if self.order.get(region.id) == Some(&order) {
                for (id, markup) in region.items {
                    let markup = markup.into_string();
                    if self.items.get(&id) != Some(&markup) {
                        self.items.insert(id.clone(), markup.clone());
                        changed.push((id, markup));
                    }
                }
            } else {
                changed.push((region.id.to_owned(), region.render()));
                for id in self.order.insert(region.id, order).unwrap_or_default() {
                    self.items.remove(&id);
                }
                self.items.extend(region.items.into_iter().map(|(id, markup)| (id, markup.into_string())));
            }
        }
        changed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes(nodes: &[(&str, &str)]) -> Vec<Region> {
        let item = |(id, text): &(&str, &str)| ((*id).to_owned(), html! { p id=(id) { (text) } });
        vec![Region { id: "nodes", items: nodes.iter().map(item).collect() }]
    }

    #[test]
    fn only_changed_elements_are_sent() {
        let mut client = ClientState::default();
        let both = "<div id=\"nodes\"><p id=\"a\">1</p><p id=\"b\">1</p></div>";
        assert_eq!(client.diff(nodes(&[("a", "1"), ("b", "1")])), [("nodes".to_owned(), both.to_owned())]);
        assert_eq!(client.diff(nodes(&[("a", "1"), ("b", "1")])), []);
        let one = ("b".to_owned(), "<p id=\"b\">2</p>".to_owned());
        assert_eq!(client.diff(nodes(&[("a", "1"), ("b", "2")])), [one]);
        let fewer = ("nodes".to_owned(), "<div id=\"nodes\"><p id=\"b\">2</p></div>".to_owned());
        assert_eq!(client.diff(nodes(&[("b", "2")])), [fewer]);
        assert_eq!(client.diff(nodes(&[("b", "2")])), []);
    }
}
