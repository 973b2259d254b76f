# The functions that the two scripts for mutation testing share.
#
# A mutation is a file with the name of a source file, a description, a text that appears once in that file, a line `---`, and
# its replacement. There, MUTATED is true if the environment variable MUTANT has the name of this mutation.
# shellcheck shell=bash

# copy_with_mutations COPY MUTATION...: copies the workspace, and adds these mutations to it.
copy_with_mutations() {
    local copy=$1 file
    rm -rf "$copy"
    mkdir -p "$copy"
    cp -pr Cargo.toml Cargo.lock README.md benches docs grapevine.toml packaging src tests zones "$copy/"
    # Without the program, so that target/debug never has a mutated one.
    rm "$copy/src/main.rs"
    for file in "${@:2}"; do mutate "$file" "$copy"; done
    for file in $(head -qn 1 "${@:2}" | cut -d/ -f1-2 | sort -u); do add_switch "$copy/$file/lib.rs"; done
    # Cargo keeps the crates of a workspace apart for each wrapper. So the copy shares only the dependencies with other builds.
    export RUSTC_WORKSPACE_WRAPPER=env CARGO_TARGET_DIR=$PWD/target
}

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
