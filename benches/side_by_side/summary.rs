//! The summary table of the benchmarks page. Each part replaces its own rows, which link to its section.

const BEGIN: &str = "<!-- summary -->\n";
const END: &str = "<!-- end -->\n";
const HEAD: &str =
    "| workload | measure | best peer | Grapevine's cost as a ratio to it |\n| --- | --- | --- | ---: |\n";

/// The beginning of the rows of the section with this title.
pub(crate) fn row_start(title: &str) -> String {
    let is_kept = |letter: &char| letter.is_alphanumeric() || " -".contains(*letter);
    let anchor = String::from_iter(title.to_lowercase().chars().filter(is_kept)).replace(' ', "-");
    format!("| [{title}](#{anchor}) |")
}

/// The page with new rows for a section. A page without a summary stays as it is.
pub(crate) fn replace_rows(page: &str, title: &str, rows: &[String]) -> String {
    let parts = page.split_once(BEGIN).and_then(|(before, rest)| Some((before, rest.split_once(END)?)));
    let Some((before, (table, after))) = parts else { return page.to_owned() };
    let start = row_start(title);
    let mut all: Vec<&str> = table.lines().filter(|line| line.starts_with("| [")).collect();
    let at = all.iter().position(|row| row.starts_with(&start)).unwrap_or(all.len());
    all.retain(|row| !row.starts_with(&start));
    all.splice(at..at, rows.iter().map(String::as_str));
    format!("{before}{BEGIN}\n{HEAD}{}\n\n{END}{after}", all.join("\n"))
}
