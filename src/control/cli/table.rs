//! Tables for the terminal. Columns are as wide as their content, two spaces apart.

/// A table with a head.
#[derive(Debug)]
pub struct TextTable {
    /// Whether each column is aligned to the right.
    is_right: Vec<bool>,
    rows: Vec<Vec<String>>,
}

impl TextTable {
    /// A table with these columns, aligned to the left, and no rows.
    pub fn new(titles: &[&str]) -> TextTable {
        let head = titles.iter().map(|title| (*title).to_owned()).collect();
        TextTable { is_right: vec![false; titles.len()], rows: vec![head] }
    }

    /// Aligns the columns with these titles to the right, as for numbers.
    pub fn right(self, titles: &[&str]) -> TextTable {
        debug_assert!(titles.iter().all(|title| self.rows[0].iter().any(|it| it == title)));
        TextTable { is_right: self.rows[0].iter().map(|title| titles.contains(&title.as_str())).collect(), ..self }
    }

    /// Adds a row with a cell for each column.
    pub fn row<const N: usize>(&mut self, cells: [String; N]) {
        self.cells(cells.into());
    }

    /// The same for a number of columns that the caller does not know in advance.
    pub fn cells(&mut self, cells: Vec<String>) {
        debug_assert_eq!(cells.len(), self.is_right.len());
        self.rows.push(cells);
    }

    /// The text. Each line ends with a newline.
    pub fn render(&self) -> String {
        let width = |column: usize| self.rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
        let widths: Vec<usize> = (0..self.is_right.len()).map(width).collect();
        let mut text = String::new();
        for row in &self.rows {
            let cells = row.iter().zip(&widths).zip(&self.is_right).map(|((cell, &width), &is_right)| {
                // `format!` panics for a width above 65,535.
                let padding = " ".repeat(width - cell.chars().count());
                if is_right { padding + cell } else { format!("{cell}{padding}") }
            });
            text.push_str(cells.collect::<Vec<_>>().join("  ").trim_end());
            text.push('\n');
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_align_and_lines_end_without_spaces() {
        let mut table = TextTable::new(&["NAME", "N", "NOTE"]).right(&["N"]);
        table.row(["a".into(), "7".into(), "".into()]);
        table.row(["längster".into(), "1000".into(), "x".into()]);
        assert_eq!(table.render(), "NAME         N  NOTE\na            7\nlängster  1000  x\n");
    }

    #[test]
    fn a_cell_can_have_any_length() {
        let (mut table, clients) = (TextTable::new(&["CLIENTS"]), "x".repeat(70_000));
        table.row([clients.clone()]);
        assert_eq!(table.render(), format!("CLIENTS\n{clients}\n"));
    }
}
