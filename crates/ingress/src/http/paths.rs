//! Finds the route of a path in time that does not grow with the number of routes.
//!
//! No id contains a colon. So a path ends at its first one, and what follows, such as `:pay`, selects the tree in which it is found.

use std::collections::BTreeMap;

use matchit::{Params, Router};

/// Path templates such as `/v1/holds/{id}:void`. A literal segment wins over a parameter.
pub(super) struct Paths {
    by_action: BTreeMap<&'static str, Router<Template>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Template {
    /// Its place among the templates that were given.
    pub(super) place: usize,
    pub(super) text: &'static str,
}

impl Paths {
    /// # Panics
    /// If two templates match the same paths.
    pub(super) fn new(templates: impl IntoIterator<Item = &'static str>) -> Self {
        let mut by_action = BTreeMap::<_, Router<_>>::new();
        for (place, text) in templates.into_iter().enumerate() {
            let (resource, action) = split(text);
            let added =
                by_action.entry(action).or_default().insert(resource, Template { place, text });
            assert!(added.is_ok(), "{text}: {added:?}");
        }
        Self { by_action }
    }

    /// The template that matches a path, and the values of its parameters.
    pub(super) fn find<'a>(&self, path: &'a str) -> Option<(Template, Params<'_, 'a>)> {
        let (resource, action) = split(path);
        let found = self.by_action.get(action)?.at(resource).ok()?;
        let is_whole = found.params.iter().all(|(_, value)| !value.is_empty());
        is_whole.then_some((*found.value, found.params))
    }
}

fn split(path: &str) -> (&str, &str) {
    path.split_at(path.find(':').unwrap_or(path.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_finds_its_template_and_parameters() {
        let paths = Paths::new([
            "/v1/holds",
            "/v1/holds/{id}",
            "/v1/holds/{id}:void",
            "/v1/holds/ended",
            "/v1/holds/{id}/posts/{post}",
        ]);
        let find = |path| {
            let (template, values) = paths.find(path)?;
            Some((template.place, Vec::from_iter(values.iter().map(|(_, value)| value))))
        };
        assert_eq!(find("/v1/holds"), Some((0, vec![])));
        assert_eq!(find("/v1/holds/h"), Some((1, vec!["h"])));
        assert_eq!(find("/v1/holds/ended:void"), Some((2, vec!["ended"])));
        assert_eq!(find("/v1/holds/ended"), Some((3, vec![])));
        assert_eq!(find("/v1/holds/ended/posts/7"), Some((4, vec!["ended", "7"])));
        for none in [
            "",
            "/",
            "/:void",
            "/h:",
            "/h:post",
            "/h:void:void",
            "/h:void/posts/7",
            "//posts/7",
            "/h/",
        ] {
            let path = format!("/v1/holds{none}");
            assert_eq!(paths.find(&path).is_some(), none.is_empty(), "{path}");
        }
    }
}
