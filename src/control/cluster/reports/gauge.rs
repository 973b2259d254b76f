//! A gauge that a feature adds to the Prometheus metrics.

/// A metric with its samples.
pub struct Gauge {
    /// Its name without the prefix `grapevine_`.
    pub name: &'static str,
    /// The description in the metrics.
    pub help: &'static str,
    /// The labels of each sample in braces, and its value.
    pub samples: Vec<(String, u64)>,
    total: Option<Total>,
}

/// Combines two samples for a caller that may not see their labels.
pub type Total = fn(u64, u64) -> u64;

impl Gauge {
    /// A gauge without values.
    pub fn new(name: &'static str, help: &'static str) -> Gauge {
        Gauge { name, help, samples: Vec::new(), total: None }
    }

    /// Sets how its samples are combined.
    pub fn with_total(self, total: Total) -> Gauge {
        Gauge { total: Some(total), ..self }
    }

    /// The gauge without labels. If it has no total, its samples with labels are omitted.
    pub fn without_labels(mut self) -> Gauge {
        match self.total {
            Some(total) => {
                let value = self.samples.drain(..).map(|(_, value)| value).reduce(total);
                self.samples.extend(value.map(|value| (String::new(), value)));
            }
            None => self.samples.retain(|(labels, _)| labels.is_empty()),
        }
        self
    }

    /// Adds a sample.
    pub fn add(&mut self, labels: &[(&str, String)], value: u64) {
        let labels: Vec<String> = labels.iter().map(|(name, value)| format!("{name}={}", label(value))).collect();
        let labels = if labels.is_empty() { String::new() } else { format!("{{{}}}", labels.join(",")) };
        self.samples.push((labels, value));
    }
}

/// A label's value in quotes.
pub fn label(value: &str) -> String {
    format!("\"{}\"", value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn label_values_are_escaped() {
        assert_eq!(label(r#"a\.b"c."#), r#""a\\.b\"c.""#);
    }
}
