# The functions that the two scripts for mutation testing share.
#
# A mutation is a file with the name of a source file, a description, a text that appears once in that file, a line `---`, and
# its replacement. There, MUTATED is true if the environment variable MUTANT has the name of this mutation.
# shellcheck shell=bash

# add_switch LIB_RS: defines the function behind MUTATED.
add_switch() {
    cat >>"$1" <<'END'

/// Whether this mutation is on.
pub(crate) fn mutated(name: &str) -> bool {
    static ON: std::sync::OnceLock<Option<String>> = std::sync::OnceLock::new();
    ON.get_or_init(|| std::env::var("MUTANT").ok()).as_deref() == Some(name)
}
END
}

# mutate MUTATION COPY: adds a mutation to a copy of the sources.
mutate() {
    awk -v name="${1##*/}" -v mutation="$1" -v copy="$2" '
        BEGIN {
            getline file < mutation
            getline said < mutation
            part = 1
            while ((getline line < mutation) > 0) {
                if (line == "---") { part = 2; continue }
                text[part] = text[part] (text[part] == "" ? "" : "\n") line
            }
            # Not gsub, because an ampersand in the text would be special.
            while (at = index(text[2], "MUTATED")) {
                text[2] = substr(text[2], 1, at - 1) "crate::mutated(\"" name "\")" substr(text[2], at + 7)
            }
            source = copy "/" file
            while ((getline line < source) > 0) whole = whole line "\n"
            close(source)
            at = index(whole, text[1])
            rest = substr(whole, at + length(text[1]))
            if (!at || index(rest, text[1])) { print "mutants: " mutation " does not fit " file > "/dev/stderr"; exit 1 }
            printf "%s%s%s", substr(whole, 1, at - 1), text[2], rest > source
        }'
}
