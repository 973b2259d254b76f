//! The steps of an import, and the differences from BIND that remain.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};

use grapevine_configuration::access::{AccessRule, ClientAction, TsigKey};
use grapevine_configuration::view::View;
use grapevine_dns::text::plural;
use grapevine_dns::zone::{Name, RecordType, Zone};
use grapevine_features::dnssec::SignZone;
use grapevine_features::secondary::MirrorRequest;

use super::advice::{has_advice, why_skipped, with_advice};
use super::preview::some;
use super::privacy::PrivateImports;
use super::signing::KeySearch;
use super::views::overlay_text;
use super::zone_file::StoredZone;
use crate::named_conf::{BindServer, BindZone, ZoneSource};

/// The running server that the zones are transferred from.
pub(super) struct Transfer {
    pub(super) address: String,
    pub(super) key: Option<Name>,
}

/// The import action for a zone.
pub(super) enum Step {
    /// Creates the zone with a text that comes from a file.
    Create {
        file: PathBuf,
        text: String,
    },
    Mirror(MirrorRequest),
    /// Leaves the zone out. The reason is here unless it is among the losses.
    Skip(Option<String>),
    /// The zone's file cannot be used.
    Unreadable,
}

/// See the module.
#[derive(Default)]
pub(super) struct Plan {
    pub(super) views: Vec<View>,
    pub(super) keys: Vec<TsigKey>,
    pub(super) steps: Vec<(Name, Step)>,
    /// The keys of each zone that the cluster signs from now on.
    pub(super) signings: BTreeMap<Name, SignZone>,
    /// The key files of each zone in the first view that has it.
    key_names: HashMap<Name, Vec<String>>,
    /// The zones whose records name no server but their primary.
    without_secondaries: HashSet<Name>,
    pub(super) rules: Vec<AccessRule>,
    pub(super) private: PrivateImports,
    /// The records, signatures, restrictions and rights that are lost or widened. They need a confirmation.
    pub(super) losses: Vec<String>,
    /// The differences that come from defaults, or from mistakes in files. They are part of a question, but cause none.
    pub(super) minor: Vec<String>,
    /// The first warning about each zone file.
    warnings: BTreeMap<PathBuf, String>,
    /// The other things that are not imported.
    pub(super) notes: Vec<String>,
}

impl Plan {
    /// Reads all files of a server. Their relative names begin in `directory`.
    pub(super) fn new(server: BindServer, views: Vec<View>, directory: &Path, transfer: Option<&Transfer>) -> Plan {
        let mut plan = Plan { views, ..Plan::default() };
        let with_overlays = server.zones.iter().filter(|zone| zone.origin.has_view());
        let mut bases = HashMap::from_iter(with_overlays.map(|zone| (zone.origin.without_view(), None)));
        let (mut keys, mut restricted) = (KeySearch::default(), BTreeMap::new());
        for zone in &server.zones {
            let step = match (&zone.source, transfer) {
                (ZoneSource::File(file), None) => plan.read(zone, directory, file, &mut bases, &mut keys),
                _ => plan.follow(zone, transfer),
            };
            if zone.is_restricted && step.is_import() {
                restricted.insert(zone.origin.without_view(), zone.clients.clone());
            }
            plan.steps.push((zone.origin.clone(), step));
        }
        plan.private = PrivateImports(restricted);
        plan.losses.extend(plan.private.losses());
        plan.note_public_view(&server);
        plan.note_default_transfers(&server.zones, transfer.is_some());
        plan.minor.extend(plan.warnings.values().next().map(|first| {
            let files = plural(plan.warnings.len(), "zone file");
            format!("likely mistakes in {files}, which BIND may read differently, such as {first}")
        }));
        plan.add_rules(server, transfer.is_some());
        plan.note_rights_of_rules();
        plan
    }

    /// The step for a zone with a file. `bases` gets the zones that have overlays, which follow them.
    fn read(
        &mut self,
        zone: &BindZone,
        directory: &Path,
        file: &str,
        bases: &mut HashMap<Name, Option<Zone>>,
        keys: &mut KeySearch,
    ) -> Step {
        let (origin, base) = (&zone.origin, zone.origin.without_view());
        let read = StoredZone::read(&base, directory, file, &zone.storage).and_then(|mut stored| {
            let signing = keys.find(&stored, directory, &zone.storage);
            if stored.zone.is_signed() && matches!(signing, Ok(Some(_))) {
                stored.remove_signatures()?;
            }
            if let Some(base) = bases.get(&base).and_then(Option::as_ref) {
                stored.text = overlay_text(origin, base, &stored.zone)?;
                stored.lost_layout = Some("a view keeps only its differences");
            }
            Ok((stored, signing))
        });
        let (stored, signing) = match read {
            Ok(read) => read,
            Err(problem) => {
                self.losses.push(format!("zone {origin}: {problem}"));
                return Step::Unreadable;
            }
        };
        if matches!(signing, Ok(Some(_))) && stored.zone.apex().get(RecordType::ZONEMD).is_some() {
            self.losses
                .push(format!("zone {origin}: its ZONEMD record is not served while the cluster signs the zone"));
        }
        self.add_signing(zone, signing);
        let StoredZone { file, zone, text, lost_layout, lost_updates, warning, .. } = stored;
        self.warnings.extend(warning.map(|warning| (file.clone(), warning)));
        self.losses.extend(lost_updates);
        let is_primary = |server: &[u8]| server.eq_ignore_ascii_case(zone.soa().mname.as_wire());
        if zone.apex().get(RecordType::NS).is_some_and(|servers| servers.rdatas().all(is_primary)) {
            self.without_secondaries.insert(origin.clone());
        }
        let layout =
            |why| format!("{}: its comments and layout, because {why}; the records are complete", file.display());
        self.notes.extend(lost_layout.map(layout));
        if let Some(kept) = bases.get_mut(origin) {
            *kept = Some(zone);
        }
        Step::Create { file, text }
    }

    /// Records the keys of a zone, or why it lacks them. All views of a zone are signed alike.
    fn add_signing(&mut self, BindZone { origin, storage, .. }: &BindZone, signing: Result<Option<SignZone>, String>) {
        let base = origin.without_view();
        let found = signing.map_err(|loss| self.losses.push(loss)).unwrap_or_default();
        let names = found.as_ref().map_or_default(|keys| keys.key_names.clone());
        if *self.key_names.entry(base.clone()).or_insert_with(|| names.clone()) != names {
            self.losses.push(format!(
                "the views of {base} differ in their signing, and are all signed with the same keys here"
            ));
        }
        if found.is_some() && !storage.is_signed {
            self.losses.push(format!(
                "the program that signs the file of {origin}: the cluster signs the zone with the keys beside it from now on"
            ));
        }
        if found.is_some() && storage.is_going_insecure {
            self.notes.push(format!(
                "the removal of the signatures of {base}: `grapevine dnssec unsign {base}` continues it"
            ));
        }
        if let Some(keys) = found {
            self.signings.entry(base).or_insert(keys);
        }
    }

    /// Whether all clients may query some imported zone.
    pub(super) fn has_public_zone(&self) -> bool {
        self.steps.iter().any(|(origin, step)| step.is_import() && !self.private.contains(origin))
    }

    pub(super) fn imported_zones(&self) -> HashSet<Name> {
        self.steps.iter().filter(|(_, step)| step.is_import()).map(|(origin, _)| origin.without_view()).collect()
    }

    /// The step for any other zone.
    fn follow(&mut self, BindZone { origin, source, storage, .. }: &BindZone, transfer: Option<&Transfer>) -> Step {
        let mirror = |primaries, key| Step::Mirror(MirrorRequest { primaries, key, ..MirrorRequest::default() });
        let (why, is_loss) = match (source, transfer) {
            (ZoneSource::Primaries(primaries, key), _) => {
                if storage.is_signed && !storage.is_going_insecure {
                    self.losses.push(format!(
                        "the signatures of {origin}: BIND adds them to the zone of its primaries, and nodes sign no secondary zone"
                    ));
                }
                return mirror(self.with_running_server(origin, primaries, key, transfer), key.clone());
            }
            // A running server can transfer all zones that have content, whatever form its files have.
            (ZoneSource::Nothing(why), _) if transfer.is_none() || !why.is_transferable() => {
                (why_skipped(origin, why), !why.is_dispensable())
            }
            (_, Some(Transfer { address, key })) => {
                if let ZoneSource::UnknownPrimaries(why) = source {
                    self.losses.push(format!(
                        "the primary of {origin}, because {why}: it follows {address}, and expires once that server is off. \
                         Name its primary before: `grapevine zone mirror {origin} ADDRESS`"
                    ));
                }
                return mirror(vec![address.clone()], key.clone());
            }
            (ZoneSource::UnknownPrimaries(why), None) => ((*why).to_owned(), true),
            (ZoneSource::File(_) | ZoneSource::Nothing(_), None) => {
                unreachable!("the caller and the arms above take these")
            }
        };
        self.losses.extend(is_loss.then(|| format!("zone {origin}: {why}")));
        Step::Skip((!is_loss).then_some(why))
    }

    /// The running server goes away. Until then it helps if the primaries do not know the nodes yet.
    fn with_running_server(
        &mut self,
        origin: &Name,
        primaries: &[String],
        key: &Option<Name>,
        transfer: Option<&Transfer>,
    ) -> Vec<String> {
        let mut primaries = primaries.to_vec();
        match transfer {
            Some(Transfer { address, key: other }) if other != key => self.notes.push(format!(
                "{address} as a further primary of {origin}, because that needs another key: let {} transfer the zone to every node",
                primaries.join(" and ")
            )),
            Some(Transfer { address, .. }) if !primaries.iter().any(|it| it == address || *it == format!("{address}:53")) => {
                primaries.push(address.clone());
            }
            _ => {}
        }
        primaries
    }

    /// Rules permit a little more than the statements that they come from.
    fn note_rights_of_rules(&mut self) {
        let (queries, others): (Vec<_>, Vec<_>) = self.rules.iter().partition(|it| it.action() == ClientAction::Query);
        let queries = HashSet::<_>::from_iter(queries.iter().map(|it| (it.zone(), it.network())));
        let is_outsider = |rule: &&AccessRule| {
            rule.zone().is_some_and(|zone| self.private.contains(zone))
                && !queries.contains(&(rule.zone(), rule.network()))
        };
        let soa = "allow-query: clients that may transfer or update a private zone can also query its SOA record";
        let names =
            "check-names: updates can add host names that BIND refuses by default, such as those with an underscore";
        let has_updates = others.iter().any(|it| it.action() == ClientAction::Update);
        let found = [others.iter().any(is_outsider).then_some(soa), has_updates.then_some(names)];
        self.minor.extend(found.into_iter().flatten().map(str::to_owned));
    }

    /// The zones of a view that is imported alone are for all clients.
    fn note_public_view(&mut self, server: &BindServer) {
        if let Some(view) = server.restricted_view.as_ref().filter(|_| self.has_public_zone()) {
            self.losses.push(format!(
                "the clients of the view {view}: its zones are served to everybody. Without --view and --from, all views \
                 are imported; `grapevine zone set ZONE private` restricts a zone"
            ));
        }
    }

    /// No rule lets every client transfer a zone, because BIND 9.20 does not either. Secondaries that rely on that default expire.
    fn note_default_transfers(&mut self, zones: &[BindZone], is_transferred: bool) {
        let open =
            zones.iter().zip(&self.steps).filter(|(zone, (_, step))| zone.has_default_transfers && step.is_import());
        // If the zones are transferred from BIND, it keeps running, and serves its secondaries.
        let (mut with_secondaries, mut others) = (BTreeSet::new(), BTreeSet::new());
        for (zone, _) in open {
            let is_primary = !matches!(zone.source, ZoneSource::Primaries(..));
            let may_have_some = zone.has_also_notify || is_primary && !self.without_secondaries.contains(&zone.origin);
            if may_have_some && !is_transferred { &mut with_secondaries } else { &mut others }
                .insert(zone.origin.without_view().to_string());
        }
        others.retain(|zone| !with_secondaries.contains(zone));
        for (zones, list) in [(with_secondaries, &mut self.losses), (others, &mut self.minor)] {
            list.extend((!zones.is_empty()).then(|| {
                format!(
                    "transfers of {}: without allow-transfer, BIND before 9.20 permits them to every client; allow each \
                     secondary with `grapevine access add ADDRESS transfer ZONE`",
                    some(&zones, "zone")
                )
            }));
        }
    }

    /// Adds the keys, the access rules, and the statements without a counterpart.
    fn add_rules(&mut self, BindServer { keys, mut rules, left_out, .. }: BindServer, is_transferred: bool) {
        let mut others = BTreeSet::new();
        for left_out in left_out.iter().filter(|it| !(is_transferred && it.is_database())) {
            if left_out.is_loss() {
                self.losses.push(with_advice(left_out));
            } else if has_advice(left_out) {
                self.notes.push(with_advice(left_out));
            } else {
                others.insert(left_out.what.as_str());
            }
        }
        if !others.is_empty() {
            self.notes.push(format!("options without a counterpart here: {}", Vec::from_iter(others).join(", ")));
        }
        // The rules of any other zone would apply to the cluster's zone with that name.
        let (imported, skipped) = (self.imported_zones(), self.steps.iter().filter(|(_, step)| !step.is_import()));
        let overlays = HashSet::<&Name>::from_iter(skipped.map(|(origin, _)| origin).filter(|it| it.has_view()));
        rules.retain(|rule| {
            let is_skipped = |zone: &Name| zone.in_view(rule.view()).is_ok_and(|it| overlays.contains(&it));
            rule.zone().is_some_and(|zone| imported.contains(zone) && !is_skipped(zone))
        });
        rules.extend(self.private.rules());
        for (name, why) in &keys.unusable {
            let key = name.parse::<Name>().ok();
            let is_followed = |(_, step): &(Name, Step)| matches!(step, Step::Mirror(request) if request.key == key);
            let has_rules = rules.extract_if(.., |rule| key.is_some() && rule.key() == key.as_ref()).count() > 0;
            let is_used = has_rules || key.is_some() && self.steps.iter().any(is_followed);
            if is_used { &mut self.losses } else { &mut self.notes }.push(format!("key {name}: {why}"));
        }
        (self.keys, self.rules) = (keys.keys, rules);
    }
}

impl Step {
    pub(super) fn is_import(&self) -> bool {
        matches!(self, Step::Create { .. } | Step::Mirror(_))
    }
}
