//! The commands that the model generates. Names come from small pools, so that commands interfere with each other.

use std::collections::BTreeSet;

use grapevine::features::route_table;

/// A command line with the placeholders `{a}` and `{b}` for small numbers, and `{dir}` for the directory of the input files.
pub(super) struct Template {
    pub(super) line: &'static str,
    /// The mutating routes that it calls, below `/v1`.
    routes: &'static str,
    /// Whether an immediate undo must succeed. Otherwise it may be refused.
    pub(super) is_reversible: bool,
}

const fn reversible(line: &'static str, routes: &'static str) -> Template {
    Template { line, routes, is_reversible: true }
}

const fn irreversible(line: &'static str, routes: &'static str) -> Template {
    Template { line, routes, is_reversible: false }
}

pub(super) const TEMPLATES: &[Template] = &[
    reversible("record add z{a}.test h{b} A 192.0.2.{a}", "/zones/{origin}/records"),
    reversible("record replace z{a}.test www A 192.0.2.{b}", ""),
    reversible("record delete z{a}.test www", ""),
    reversible("zone create z{a}.test --ns ns.example.net.", "/zones/{origin}/declare"),
    reversible("apply {dir}/{b}/z{a}.test.zone --force", ""),
    reversible("apply {dir}/{b}/z1.test.zone {dir}/{b}/z2.test.zone --force", ""),
    reversible("apply {dir}/{b}/z0.test.zone {dir}/{b}/z2.test.zone --force --expect z2.test={a}", ""),
    reversible("apply --together {dir}/{b}/z0.test.zone {dir}/{b}/z2.test.zone --force", "/changes"),
    reversible("zone delete z{a}.test --yes", "/zones/{origin}/delete"),
    reversible("zone rollback z{a}.test 1 --yes", "/zones/{origin}/rollback"),
    reversible("zone undo z{a}.test 2", "/zones/{origin}/undo"),
    irreversible("zone mirror m{a}.test 127.0.0.1:9", "/zones/{origin}/mirror"),
    reversible("zone delete m{a}.test --yes", ""),
    reversible("zone catalog c{a}.test", "/zones/{origin}/catalog"),
    reversible("zone publish e{a} z{b}.test --notify 127.0.0.1:9 --yes", ""),
    reversible("zone publish e{a} z{b}.test --notify nowhere --yes", ""),
    reversible("zone publish e{a} --remove --yes", ""),
    irreversible("dnssec sign z{a}.test", "/zones/{origin}/sign"),
    irreversible("dnssec roll z{a}.test", "/zones/{origin}/roll"),
    irreversible("dnssec unsign z{a}.test --now --yes", "/zones/{origin}/unsign"),
    // No command calls this route, so the model does, with the newest session of the user. A key rotation ends that.
    reversible("session password u{a}", "/session/password"),
    irreversible("keys rotate", "/keys/rotate"),
    reversible("settings add dns.rrl.exempt 10.{a}.1{b}.0/24", "/settings"),
    reversible("settings remove dns.rrl.exempt 10.{a}.0.0/24", ""),
    reversible("settings set dns.rrl.slip {a}", ""),
    reversible("settings unset dns.rrl.slip", ""),
    reversible("settings undo --yes", "/settings/undo"),
    reversible("tsig add k{a}", "/tsig"),
    reversible("tsig remove k{a}", "/tsig/remove"),
    reversible("access add k{a} transfer z{b}.test", "/access/add"),
    reversible("access remove k{a} transfer z{b}.test", "/access/remove"),
    reversible("token add t{a} --scope edit", "/tokens"),
    reversible("token remove t{a}", "/tokens/remove"),
    reversible("person add u{a}", "/people"),
    reversible("person password u{a}", "/people/change"),
    reversible("person rights u{a} read", ""),
    reversible("person remove u{a}", "/people/remove"),
    reversible("block b{a}.example", "/zones/{origin}/block"),
    reversible("block b{a}.example --group g{b}", ""),
    reversible("allow b{a}.example", "/zones/{origin}/allow"),
    reversible("unblock b{a}.example", "/zones/{origin}/unblock"),
    reversible("pause 1{a}h", "/pause"),
    reversible("pause --end", ""),
    reversible("group add g{a} 10.9.{a}.{b}", "/groups"),
    reversible("group remove g{a}", "/groups/remove"),
    reversible("device name 00:00:5e:00:53:0{a} d{b}", "/devices"),
    reversible("device forget d{a}", "/devices/forget"),
    reversible("blocklist add l{a} {dir}/list{b}.txt", "/blocklists"),
    reversible("blocklist add l{a} http://user:secret@127.0.0.1:9/{b}", ""),
    reversible("blocklist remove l{a}", "/blocklists/remove"),
    reversible("blocklist add l{a} {dir}/list{b}.txt --group g{b}", ""),
    // No command calls this route, so the model does.
    reversible("assign l{a} g{b}", "/blocklists/groups"),
    reversible("record add rpz g{a}.rpz-group TXT 10.8.{a}.{b}", ""),
    reversible("zone undo rpz 3", ""),
    reversible("view add v{a} 10.7.{a}.{b}", ""),
    reversible("view remove v{a}", ""),
    reversible("record add z0.test h{a} A 10.0.0.{b} --view v{b}", ""),
    reversible("zone delete z{a}.test --view v{b} --yes", ""),
    reversible("local add n{a}.lan A 10.0.0.{b}", ""),
    reversible("local add n{a}.lan A 10.0.0.{b} --view v{b}", ""),
    reversible("local remove n{a}.lan --view v{b}", ""),
    reversible("local domain add n{a}.lan", ""),
    reversible("blocklist disable l{a}", "/blocklists/switch"),
];

/// The mutating routes without a generator, and why.
const WITHOUT_GENERATOR: &[(&str, &str)] = &[
    ("the laws call it", "/undo"),
    ("thin callers of /undo", "/changes/undo /sets/{id}/undo /zones/{origin}/restore"),
    ("they change no replicated state", "/invite /resolver/cache/{name}/flush /session /zones/{origin}/reject"),
    ("they change the members", "/members/{name}/forget /members/new-cluster"),
    ("they change one node", "/drain /drain/start /members/{name}/drain /members/{name}/drain/start"),
    ("the model has no primary to transfer from", "/zones/{origin}/adopt"),
    ("the model has no held files", "/zones/{origin}/approve"),
    ("the model does not resolve conflicts", "/zones/{origin}/drop"),
    ("a logout is no change, and has no undo", "/session/end"),
    ("the model does not observe the content of lists", "/blocklists/refresh"),
    ("thin callers of /changes and /zones/{origin}/records", "/import /zones/{origin}/text"),
];

/// A template with its numbers.
#[derive(Clone, Copy)]
pub(super) struct Generated {
    pub(super) template: usize,
    pub(super) a: u8,
    pub(super) b: u8,
}

impl Generated {
    pub(super) fn line(self) -> String {
        TEMPLATES[self.template].line.replace("{a}", &self.a.to_string()).replace("{b}", &self.b.to_string())
    }
}

impl std::fmt::Debug for Generated {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "`{}`", self.line())
    }
}

#[test]
fn every_mutating_route_has_a_generator_or_a_reason() {
    let lists = TEMPLATES.iter().map(|template| template.routes).chain(WITHOUT_GENERATOR.iter().map(|(_, all)| *all));
    let known: BTreeSet<&str> = lists.flat_map(str::split_whitespace).collect();
    let routes = route_table();
    let mutating = routes.iter().filter(|(method, _)| method != "GET").filter_map(|(_, path)| path.strip_prefix("/v1"));
    assert_eq!(mutating.collect::<BTreeSet<_>>(), known);
}
