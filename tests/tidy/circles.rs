//! Finds files that need each other in a circle, so that nobody can read one without the others.

use std::collections::{BTreeMap, BTreeSet};

/// The most files in a circle.
const MOST: usize = 3;

/// The names in a file that are defined elsewhere.
pub(crate) struct FileNames<'s> {
    /// Its path in the repository.
    pub(crate) path: &'s str,
    /// The paths that its code has, and whether it offers them to others as its own.
    pub(crate) names: Vec<(&'s str, bool)>,
}

/// A module: its crate's directory, and its path in the crate.
type Module<'s> = (&'s str, Vec<&'s str>);

/// Files by their modules.
struct Modules<'s>(BTreeMap<Module<'s>, &'s FileNames<'s>>);

/// The circles that are too large. Each has its files in order.
pub(crate) fn large_circles<'s>(files: &'s [FileNames<'s>], crates: &[&'s str]) -> Vec<Vec<&'s str>> {
    let modules = files.iter().filter_map(|file| Some((module_of(file.path, crates)?, file)));
    let modules = Modules(modules.collect());
    let needs: BTreeMap<&str, BTreeSet<&str>> = modules
        .0
        .iter()
        .map(|(module, file)| {
            let used = file.names.iter().filter(|(_, is_offered)| !is_offered);
            let found = used.filter_map(|(name, _)| modules.find(module, name, 0));
            (file.path, found.filter(|found| *found != file.path).collect())
        })
        .collect();
    BTreeSet::from_iter(circles(&needs).filter(|files| files.len() > MOST)).into_iter().collect()
}

/// The features that need each other in a circle. Each group has their names in order.
pub(crate) fn feature_circles<'s>(files: &[FileNames<'s>]) -> BTreeSet<Vec<&'s str>> {
    let mut needs = BTreeMap::<&str, BTreeSet<&str>>::new();
    for file in files {
        let Some((feature, _)) = file.path.strip_prefix("src/features/").and_then(|path| path.split_once('/')) else {
            continue;
        };
        let named =
            file.names.iter().filter_map(|(name, _)| name.strip_prefix("crate::features::")?.split("::").next());
        for other in named.filter(|other| *other != feature) {
            needs.entry(other).or_default();
            needs.entry(feature).or_default().insert(other);
        }
    }
    circles(&needs).filter(|features| features.len() > 1).collect()
}

/// For each key, the keys that it needs and that need it.
fn circles<'s>(needs: &BTreeMap<&'s str, BTreeSet<&'s str>>) -> impl Iterator<Item = Vec<&'s str>> {
    let reached = BTreeMap::from_iter(needs.keys().map(|key| (*key, reached_from(key, needs))));
    needs.keys().map(move |key| reached[key].iter().copied().filter(|other| reached[other].contains(key)).collect())
}

/// The module of a file: `src/core/zone/mod.rs` is `zone` in `src/core/`.
fn module_of<'s>(path: &'s str, crates: &[&'s str]) -> Option<Module<'s>> {
    let (of, inside) = crates.iter().find_map(|of| Some((*of, path.strip_prefix(of)?)))?;
    let inside = inside.strip_suffix(".rs")?;
    let inside = inside.trim_suffix("/mod");
    Some((of, inside.split('/').filter(|name| !matches!(*name, "lib" | "main")).collect()))
}

/// All files that a file needs, also through others.
fn reached_from<'s>(file: &'s str, needs: &BTreeMap<&'s str, BTreeSet<&'s str>>) -> BTreeSet<&'s str> {
    let (mut reached, mut next) = (BTreeSet::new(), vec![file]);
    while let Some(file) = next.pop() {
        next.extend(needs[file].iter().filter(|file| reached.insert(**file)));
    }
    reached
}

impl<'s> Modules<'s> {
    /// The file that defines a name, as this module writes it. `None` for names of other crates.
    fn find(&self, from: &Module<'s>, name: &'s str, depth: usize) -> Option<&'s str> {
        let (of, mut place) = from.clone();
        let mut words = name.split("::").peekable();
        let is_here = |place: &[&'s str], word: &'s str| self.0.contains_key(&(of, [place, &[word]].concat()));
        match *words.peek()? {
            "crate" => place.clear(),
            "self" => {}
            "super" => drop(place.pop()),
            word if is_here(&place, word) => place.push(word),
            _ => return None,
        }
        words.next();
        while words.next_if(|word| *word == "super").is_some() {
            place.pop();
        }
        while let Some(word) = words.next_if(|word| is_here(&place, word)) {
            place.push(word);
        }
        let module = (of, place);
        let file = self.0.get(&module)?;
        // Another module can offer the name as its own. A circle of such names would not compile.
        let offered = words.next().filter(|_| depth < 8).and_then(|word| {
            let mut offers = file.names.iter().filter(|(name, is_offered)| *is_offered && name.ends_with(word));
            let (name, _) = offers.find(|(name, _)| name.rsplit("::").next() == Some(word))?;
            self.find(&module, name, depth + 1)
        });
        Some(offered.unwrap_or(file.path))
    }
}

#[test]
fn a_circle_is_found_also_through_names_that_a_module_passes_on() {
    let file = |path, names: &[(&'static str, bool)]| FileNames { path, names: names.to_vec() };
    let files = [
        file("src/core/a/mod.rs", &[("one::One", true), ("two::Two", true)]),
        file("src/core/a/one.rs", &[("super::Two", false)]),
        file("src/core/a/two.rs", &[("crate::a::three::Three", false), ("std::fmt", false)]),
        file("src/core/a/three.rs", &[("crate::four", false)]),
        file("src/core/four.rs", &[("crate::a::One", false)]),
        file("src/core/five.rs", &[("crate::four::Four", false)]),
    ];
    let found = large_circles(&files, &["src/core/"]);
    assert_eq!(found, [["src/core/a/one.rs", "src/core/a/three.rs", "src/core/a/two.rs", "src/core/four.rs"]]);
    assert!(large_circles(&files[..3], &["src/core/"]).is_empty());
}

#[test]
fn features_may_not_need_each_other_even_through_different_files() {
    let file = |path, name| FileNames { path, names: vec![(name, false)] };
    let files = [
        file("src/features/zones/records.rs", "crate::features::views::ViewsFeature"),
        file("src/features/views/state.rs", "crate::features::local::names"),
        file("src/features/local/commands.rs", "crate::features::zones::compose"),
    ];
    assert_eq!(feature_circles(&files), BTreeSet::from([vec!["local", "views", "zones"]]));
    assert!(feature_circles(&files[..2]).is_empty());
}
