//! The signed versions of all zones that the cluster signs. A new version of a zone costs as much as its difference to the last
//! one.

use std::collections::{HashMap, HashSet};
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use grapevine_dns::zone::{Name, Zone, ZoneSet};
use grapevine_replication::signing_plans;
use parking_lot::Mutex;

use super::chain::nsec_ttl;
use super::plan::{PlanId, SigningPlan};
use super::signed_zone;
use super::zone_signer::{SignatureTable, ZoneSigner};
use crate::encryption::KeySealer;

/// The number of signatures generated per batch. A batch takes a few milliseconds.
const AT_ONCE: usize = 50;

/// Holds the plans, and the newest signed version of each signed zone.
#[derive(Default)]
pub struct Signer {
    sealer: Arc<KeySealer>,
    state: Mutex<SignerState>,
}

/// This node cannot decrypt the plan of a version.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClosedPlan;

#[derive(Debug, Default)]
struct SignerState {
    /// The plans of all versions that are still needed, by their text form. Parsing a key is slow.
    read: HashMap<String, Option<SigningPlan>>,
    plans: HashMap<Name, HashMap<PlanId, SigningPlan>>,
    /// How often the plans have changed.
    generation: u64,
    signed_zones: HashMap<Name, SignedVersion>,
    failed: HashMap<Name, FailedVersion>,
    /// The number of names in the overlays of each zone. Views share its cache of signatures.
    overlay_names: HashMap<Name, usize>,
}

/// A version of a zone with its signed version.
#[derive(Clone, Debug)]
pub struct SignedVersion {
    plain: Arc<Zone>,
    signed_zone: Arc<Zone>,
    signer: Arc<ZoneSigner>,
    /// The generation of the plans that it follows.
    generation: u64,
}

/// A version that could not be signed, and the generation of the plans.
type FailedVersion = (Arc<Zone>, u64);

/// A zone whose signatures are generated ahead of demand.
#[derive(Debug)]
pub struct Preparation {
    signed_zone: Arc<Zone>,
    signer: Arc<ZoneSigner>,
    done: usize,
    parts: usize,
}

impl fmt::Debug for Signer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Signer").field(&self.state).finish()
    }
}

impl Signer {
    /// A signer without plans. `sealer` decrypts those in the versions of zones.
    pub fn new(sealer: Arc<KeySealer>) -> Signer {
        Signer { sealer, state: Mutex::default() }
    }

    /// Parses all plans. `None` for one that is damaged.
    pub fn read(&self, texts: &[String]) -> Vec<Option<SigningPlan>> {
        let mut state = self.state.lock();
        let known = std::mem::take(&mut state.read);
        let read = |text: &String| known.get(text).cloned().unwrap_or_else(|| text.parse().ok());
        let plans: Vec<Option<SigningPlan>> = texts.iter().map(read).collect();
        state.read = texts.iter().cloned().zip(plans.iter().cloned()).collect();
        plans
    }

    /// Uses these plans from now on.
    pub fn set_plans(&self, plans: Vec<SigningPlan>) {
        let mut by_zone: HashMap<Name, HashMap<PlanId, SigningPlan>> = HashMap::new();
        for plan in plans {
            by_zone.entry(plan.origin.clone()).or_default().insert(plan.id(), plan);
        }
        let mut state = self.state.lock();
        state.plans = by_zone;
        state.generation += 1;
    }

    /// The plans for the versions of all zones that are signed.
    pub fn plans(&self, zones: &ZoneSet) -> Vec<SigningPlan> {
        let state = self.state.lock();
        let plan = |origin: &Name| state.plan(zones.get(origin)?, &self.sealer).ok()?;
        let mut present: Vec<SigningPlan> = state.plans.keys().filter_map(plan).collect();
        present.sort_by(|a, b| a.origin.cmp(&b.origin));
        present
    }

    /// The plan for the version of one zone, if it is signed.
    pub fn plan(&self, zones: &ZoneSet, origin: &Name) -> Result<Option<SigningPlan>, ClosedPlan> {
        zones.get(origin).map_or(Ok(None), |zone| self.state.lock().plan(zone, &self.sealer))
    }

    /// The zones as they are served: those with a plan are replaced by their signed versions. If this node cannot
    /// decrypt a plan, it keeps serving the previous version.
    pub fn signed_zones(&self, zones: &Arc<ZoneSet>) -> Arc<ZoneSet> {
        let mut state = self.state.lock();
        let origins: HashSet<Name> = state.plans.keys().chain(state.signed_zones.keys()).cloned().collect();
        let mut served = None;
        state.overlay_names.clear();
        for overlay in zones.iter().take_while(|_| !origins.is_empty()).filter(|zone| zone.is_overlay()) {
            *state.overlay_names.entry(overlay.origin().without_view()).or_default() += overlay.name_count();
        }
        for origin in origins.iter().filter(|origin| !origin.has_view()) {
            let Some(zone) = zones.get(origin) else { continue };
            if let Some(version) = state.refresh(zone, zone, &self.sealer) {
                served.get_or_insert_with(|| ZoneSet::clone(zones)).insert(version.signed_zone);
            }
        }
        state.signed_zones.retain(|origin, _| zones.get(origin).is_some());
        state.failed.retain(|origin, _| zones.get(origin).is_some());
        served.map_or_else(|| Arc::clone(zones), Arc::new)
    }

    /// Signs the zone of a view, if its overlay has keys.
    pub fn signed_view(&self, overlay: &Zone, composed: &Arc<Zone>) -> Option<Arc<Zone>> {
        let mut state = self.state.lock();
        let is_known = state.plans.contains_key(overlay.origin()) || state.signed_zones.contains_key(overlay.origin());
        Some(is_known.then(|| state.refresh(overlay, composed, &self.sealer))??.signed_zone)
    }

    /// The origins of the signed zones, in order.
    pub fn origins(&self) -> Vec<Name> {
        let mut origins = Vec::from_iter(self.state.lock().signed_zones.keys().cloned());
        origins.sort_unstable();
        origins
    }

    /// The zones whose newest versions could not be signed, and so are not served.
    pub fn failed(&self) -> Vec<Name> {
        self.state.lock().failed.keys().cloned().collect()
    }

    /// The newest version of a zone that is signed, with its unsigned form.
    pub fn version(&self, origin: &Name) -> Option<SignedVersion> {
        self.state.lock().signed_zones.get(origin).cloned()
    }

    /// The newest signed version of a zone.
    pub fn signed(&self, origin: &Name) -> Option<Arc<Zone>> {
        self.state.lock().signed_zones.get(origin).map(|version| Arc::clone(&version.signed_zone))
    }

    /// The version of a zone without signatures, if this signed version of it is the newest one.
    pub fn plain(&self, signed_zone: &Zone) -> Option<Arc<Zone>> {
        self.version(signed_zone.origin()).map(|version| version.plain).filter(|it| it.serial() == signed_zone.serial())
    }

    /// An earlier version as it was served, for a secondary that has it. `None` if it had no signatures and `served`,
    /// the current version, has some, or the other way round, or if all have changed: an AXFR is cheaper then.
    pub fn earlier(&self, served: &Zone, earlier: Zone) -> Option<Zone> {
        let state = self.state.lock();
        let plan = state.plan_for_serial(&earlier);
        if served.signer().is_none() {
            return plan.is_none().then_some(earlier);
        }
        let newest = state.signed_zones.get(earlier.origin())?;
        // Only if serials tell which plan counted.
        state.plan_for_serial(&newest.plain).filter(|plan| newest.signer.is_for(plan))?;
        let signer = signer(0, plan.filter(|plan| newest.signer.is_like(plan))?, Some(newest));
        Some(signed_zone::update(&newest.signed_zone, &newest.plain, &earlier, signer))
    }

    /// The next zone whose signatures have changed.
    pub fn preparation(&self) -> Option<Preparation> {
        let state = self.state.lock();
        let version =
            state.signed_zones.values().find(|version| !version.signer.is_prepared.swap(true, Ordering::Relaxed))?;
        let (signed_zone, signer) = (Arc::clone(&version.signed_zone), Arc::clone(&version.signer));
        Some(Preparation { parts: signed_zone.record_count() / AT_ONCE + 1, signed_zone, signer, done: 0 })
    }
}

impl SignedVersion {
    /// The zone without signatures.
    pub fn plain(&self) -> &Arc<Zone> {
        &self.plain
    }

    /// The signed zone.
    pub fn zone(&self) -> &Arc<Zone> {
        &self.signed_zone
    }

    /// Whether another version has the same keys and validity periods.
    pub fn has_signer_of(&self, other: &SignedVersion) -> bool {
        Arc::ptr_eq(&self.signer, &other.signer)
    }

    /// Signs a view's variant of this zone with the same keys and its own chain. `earlier` is another version of the variant,
    /// which saves work.
    pub fn variant(&self, plain: &Arc<Zone>, earlier: Option<&SignedVersion>) -> SignedVersion {
        let from = earlier
            .filter(|it| it.signer.is_like(&self.signer.plan) && nsec_ttl(&it.plain) == nsec_ttl(plain))
            .unwrap_or(self);
        let signed_zone = signed_zone::update(&from.signed_zone.fork(), &from.plain, plain, Arc::clone(&self.signer));
        SignedVersion { plain: Arc::clone(plain), signed_zone: Arc::new(signed_zone), ..self.clone() }
    }
}

impl Preparation {
    /// Generates the next batch of signatures. Returns whether more remain.
    pub fn go_on(&mut self) -> bool {
        for block in self.signed_zone.blocks_of_part(self.done, self.parts) {
            let entry = block.entry();
            entry.rrsets().for_each(|rrset| drop(self.signed_zone.made_signatures(entry, rrset)));
        }
        self.done += 1;
        // More than there is room for would only replace each other.
        self.done < self.parts && self.done * AT_ONCE < self.signer.table.room()
    }
}

impl SignerState {
    /// Signs the newest version of a zone. `owner` has its plans: the zone itself, or the overlay that it is composed of.
    fn refresh(&mut self, owner: &Zone, zone: &Arc<Zone>, sealer: &KeySealer) -> Option<SignedVersion> {
        let (known, failed) = (self.signed_zones.remove(owner.origin()), self.failed.remove(owner.origin()));
        // Most edits are of other zones.
        let is_same = known.as_ref().is_some_and(|known| {
            Arc::ptr_eq(&known.plain, zone)
                && known.generation == self.generation
                && known.signer.table.suffices_for(self.signatures(zone))
        });
        let version = match (!is_same).then(|| self.plan(owner, sealer)) {
            None => known,
            // After a restart there is no earlier version.
            Some(Err(ClosedPlan)) => {
                known.or_else(|| self.try_signed(zone, self.plan_for_serial(owner)?, None, failed))
            }
            Some(Ok(plan)) => self.try_signed(zone, plan?, known, failed),
        }?;
        self.signed_zones.insert(owner.origin().clone(), version.clone());
        Some(version)
    }

    /// The expected number of signatures in a zone and its views. Most names have one RRset and an NSEC record.
    fn signatures(&self, zone: &Zone) -> usize {
        2 * (zone.name_count() + self.overlay_names.get(zone.origin()).unwrap_or(&0))
    }

    /// The plan for a version of a zone that is served now, if it is signed.
    fn plan(&self, zone: &Zone, sealer: &KeySealer) -> Result<Option<SigningPlan>, ClosedPlan> {
        let in_zone = signing_plans(zone);
        if in_zone.is_empty() {
            return Ok(self.plan_for_serial(zone));
        }
        let known = self.plans.get(zone.origin());
        let read = |plan: &Vec<u8>| {
            let (id, sealed) = plan.split_first_chunk()?;
            let known = known.and_then(|known| known.get(id)).cloned();
            known.or_else(|| sealer.open_text(std::str::from_utf8(sealed).ok()?)?.parse().ok())
        };
        let plans: Option<Vec<SigningPlan>> = in_zone.iter().map(read).collect();
        let plan = SigningPlan::concurrent(&plans.ok_or(ClosedPlan)?);
        Ok(plan.filter(|plan| !plan.keys.is_empty()))
    }

    /// The plan for a version that has none itself: an earlier one, or the first after the zone was recreated. A pre-signed
    /// zone has none, and neither has an overlay whose base is signed.
    fn plan_for_serial(&self, zone: &Zone) -> Option<SigningPlan> {
        let has_signed_base = zone.is_overlay() && self.signed_zones.contains_key(&zone.origin().without_view());
        let plans = self.plans.get(zone.origin()).filter(|_| !zone.is_signed() && !has_signed_base)?.values();
        SigningPlan::for_serial(plans, zone.soa().serial).filter(|plan| !plan.keys.is_empty())
    }

    /// Like [`SignerState::signed`], but a panic affects no other zone. The last version stays then, if there is one.
    fn try_signed(
        &mut self,
        zone: &Arc<Zone>,
        plan: SigningPlan,
        known: Option<SignedVersion>,
        failed: Option<FailedVersion>,
    ) -> Option<SignedVersion> {
        let has_failed = failed.is_some_and(|(of, generation)| Arc::ptr_eq(&of, zone) && generation == self.generation);
        let origin = plan.origin.clone();
        let attempt = AssertUnwindSafe(|| self.signed(zone, plan, known.clone()));
        let version = if has_failed { None } else { catch_unwind(attempt).ok() };
        if version.is_none() {
            self.failed.insert(origin, (Arc::clone(zone), self.generation));
        }
        version.or(known)
    }

    /// A version of a zone with its signed version. `known` is the last one.
    fn signed(&self, zone: &Arc<Zone>, plan: SigningPlan, known: Option<SignedVersion>) -> SignedVersion {
        let signer = signer(self.signatures(zone), plan, known.as_ref());
        let generation = self.generation;
        let signed_zone = match known {
            Some(known) if Arc::ptr_eq(&known.plain, zone) && Arc::ptr_eq(&known.signer, &signer) => {
                return SignedVersion { generation, ..known };
            }
            // Other keys have other records at the apex.
            Some(known) if known.signer.is_like(&signer.plan) => {
                signed_zone::update(&known.signed_zone, &known.plain, zone, Arc::clone(&signer))
            }
            _ => signed_zone::build(zone, Arc::clone(&signer)),
        };
        SignedVersion { plain: Arc::clone(zone), signed_zone: Arc::new(signed_zone), signer, generation }
    }
}

/// The signer for a version of a zone. `known` is the last version, whose signatures can be reused.
fn signer(signatures: usize, plan: SigningPlan, known: Option<&SignedVersion>) -> Arc<ZoneSigner> {
    let table = match known.map(|version| &version.signer) {
        None => Arc::new(SignatureTable::new(signatures)),
        Some(known) if !known.table.suffices_for(signatures) => Arc::new(known.table.grown(signatures)),
        Some(known) if known.is_for(&plan) => return Arc::clone(known),
        Some(known) => Arc::clone(&known.table),
    };
    Arc::new(ZoneSigner::new(plan, table))
}
