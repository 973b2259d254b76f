//! Finds modules and files that import each other in a cycle, so that none can be read without the others.

use std::collections::{BTreeMap, BTreeSet};

/// The most files in a circle.
const MOST: usize = 3;

/// The names in a file that are defined elsewhere.
pub(crate) struct FileNames<'s> {
    /// Its path in the repository.
    pub(crate) path: &'s str,
    /// The paths that its code has, and for those in a `use`, whether that exports them.
    pub(crate) names: Vec<(&'s str, Option<bool>)>,
}

/// A module: its crate, and its path in the crate.
type Module<'s> = (&'s str, Vec<&'s str>);

/// Files by their modules.
struct Modules<'s>(BTreeMap<Module<'s>, &'s FileNames<'s>>);

/// The circles of files that are too large. Each has its files in order.
pub(crate) fn large_circles<'s>(files: &'s [FileNames<'s>]) -> Vec<Vec<&'s str>> {
    let needs = imports(files, |exports| exports == Some(false));
    BTreeSet::from_iter(circles(&needs).filter(|files| files.len() > MOST)).into_iter().collect()
}

/// The circles between the modules of a crate. The files at its top count as in [`large_circles`], unless a directory is among them.
pub(crate) fn module_circles<'s>(files: &'s [FileNames<'s>]) -> BTreeSet<Vec<&'s str>> {
    let top = |path: &'s str| path.match_indices('/').nth(2).map_or(path.trim_suffix(".rs"), |(end, _)| &path[..end]);
    let mut needs = BTreeMap::<&str, BTreeSet<&str>>::new();
    for (file, imported) in imports(files, |exports| exports != Some(true)) {
        needs.entry(top(file)).or_default().extend(imported.into_iter().map(top));
    }
    let is_directory =
        |module: &&str| files.iter().any(|it| it.path.strip_prefix(module).is_some_and(|it| it.starts_with('/')));
    circles(&needs).filter(|modules| modules.len() > 1 && modules.iter().any(is_directory)).collect()
}

/// For each file, the other files of its crate that define the selected names.
fn imports<'s>(files: &'s [FileNames<'s>], counts: fn(Option<bool>) -> bool) -> BTreeMap<&'s str, BTreeSet<&'s str>> {
    let modules = Modules(files.iter().filter_map(|file| Some((module_of(file.path)?, file))).collect());
    let of_file = |(module, file): (&Module<'s>, &&'s FileNames<'s>)| {
        let used = file.names.iter().filter(|(name, exports)| name.contains("::") && counts(*exports));
        let found = used.filter_map(|(name, _)| modules.find(module, name, 0));
        (file.path, found.filter(|found| *found != file.path).collect())
    };
    modules.0.iter().map(of_file).collect()
}

/// For each key, the keys that it needs and that need it.
fn circles<'s>(needs: &BTreeMap<&'s str, BTreeSet<&'s str>>) -> impl Iterator<Item = Vec<&'s str>> {
    let reached = BTreeMap::from_iter(needs.keys().map(|key| (*key, reached_from(key, needs))));
    needs.keys().map(move |key| reached[key].iter().copied().filter(|other| reached[other].contains(key)).collect())
}

/// The module of a file: `src/dns/zone/mod.rs` is `zone` in the crate `dns`.
fn module_of(path: &str) -> Option<Module<'_>> {
    let (of, inside) = path.strip_prefix("src/")?.split_once('/')?;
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
            let mut offers = file.names.iter().filter(|(name, exports)| *exports == Some(true) && name.ends_with(word));
            let (name, _) = offers.find(|(name, _)| name.rsplit("::").next() == Some(word))?;
            self.find(&module, name, depth + 1)
        });
        Some(offered.unwrap_or(file.path))
    }
}

#[test]
fn a_circle_is_found_also_through_names_that_a_module_passes_on() {
    let file = |path, names: &[(&'static str, bool)]| FileNames {
        path,
        names: names.iter().map(|(name, exports)| (*name, Some(*exports))).collect(),
    };
    let files = [
        file("src/dns/a/mod.rs", &[("one::One", true), ("two::Two", true)]),
        file("src/dns/a/one.rs", &[("super::Two", false)]),
        file("src/dns/a/two.rs", &[("crate::a::three::Three", false), ("std::fmt", false)]),
        file("src/dns/a/three.rs", &[("crate::four", false)]),
        file("src/dns/four.rs", &[("crate::a::One", false)]),
        file("src/dns/five.rs", &[("crate::four::Four", false)]),
    ];
    let found = large_circles(&files);
    assert_eq!(found, [["src/dns/a/one.rs", "src/dns/a/three.rs", "src/dns/a/two.rs", "src/dns/four.rs"]]);
    assert!(large_circles(&files[..3]).is_empty());
}

#[test]
fn modules_may_not_import_each_other_even_through_different_files() {
    let file = |path, name| FileNames { path, names: vec![(name, None)] };
    let files = [
        file("src/features/zones/records.rs", "crate::views::feature::ViewsFeature"),
        file("src/features/views/feature.rs", "std::fmt"),
        file("src/features/views/state.rs", "crate::local::names"),
        file("src/features/local.rs", "crate::zones::compose"),
        file("src/features/zones/mod.rs", "std::fmt"),
        file("src/features/views/mod.rs", "std::fmt"),
    ];
    let expected = vec!["src/features/local", "src/features/views", "src/features/zones"];
    assert_eq!(module_circles(&files), BTreeSet::from([expected]));
    assert!(module_circles(&files[1..]).is_empty());
}
