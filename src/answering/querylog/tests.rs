//! Tests of blocks and statistics against a simple row-based model, and of the stored and transmitted bytes.

use grapevine_dns::codec::golden::Golden;
use grapevine_dns::net::HardwareAddress;
use grapevine_dns::zone::{Name, RecordType};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::query::{
    AnswerSource, AskingClient, KeptQuery, KeptSpan, QuerySearch, WantedAnswers, WantedClients, WantedNames,
};
use super::*;

/// A Monday, 9:00 UTC.
const NOW_MS: u64 = 1_699_866_000_000;

fn name(text: &str) -> Name {
    text.parse().expect("a name")
}

fn client(last: u8, hardware: u8) -> AskingClient {
    let hardware = (hardware > 0).then_some(HardwareAddress([2, 0, 0x5e, 0, 0x53, hardware]));
    AskingClient { address: Some([192, 0, 2, last].into()), hardware }
}

/// Typical queries of a home network, with hostile names among them.
fn queries(count: u64, seed: u64) -> Vec<KeptQuery> {
    let mut random = StdRng::seed_from_u64(seed);
    let names = [
        "www.shop.example",
        "shop.example",
        "myshop.example",
        "ads.test",
        "a\\.b.test",
        "=1+1.test",
        "\\000.test",
        ".",
    ];
    let names = names.map(name);
    let sources = [
        (0, AnswerSource::Own),
        (0, AnswerSource::Cache),
        (3, AnswerSource::Upstream("192.0.2.53".into())),
        (3, AnswerSource::Blocked("ads.list.".into())),
        (2, AnswerSource::Explained("the upstream resolver: timed out".into())),
    ];
    let mut at_ms = NOW_MS;
    let query = |_| {
        at_ms += random.random_range(0..3000);
        let (rcode, source) = sources[random.random_range(0..sources.len())].clone();
        let last = random.random_range(1..5);
        KeptQuery {
            at_ms,
            count: 1,
            client: client(last, last % 3),
            name: names[random.random_range(0..names.len())].clone(),
            rtype: RecordType([1, 28, 65][random.random_range(0..3)]),
            rcode,
            source,
            took_us: shown_us(random.random_range(0..90)),
            addresses: Vec::new(),
        }
    };
    (0..count).map(query).collect()
}

fn add(block: &mut OpenBlock, query: &KeptQuery) -> bool {
    block.add(&NewQuery {
        at_ms: query.at_ms,
        client: query.client,
        name: query.name.as_wire(),
        rtype: query.rtype,
        rcode: query.rcode,
        source: &query.source,
        took_us: query.took_us,
        addresses: &query.addresses,
    })
}

/// The bytes of a block with its header, read as a node reads them.
fn sealed(bytes: &[u8]) -> (SealedHead, Vec<u8>) {
    let (head, length) = SealedHead::read(bytes).expect("it is right");
    (head, bytes[length..].to_vec())
}

fn found_in(bytes: &[u8], wanted: &QuerySearch) -> Option<Vec<KeptQuery>> {
    let (head, content) = sealed(bytes);
    let read = |range: std::ops::Range<u64>| Some(content.get(range.start as usize..range.end as usize)?.to_vec());
    search(&SealedBlock { head: &head, read }, wanted)
}

/// A naive reference search. Equal queries within a second are merged.
fn expected(all: &[KeptQuery], wanted: &QuerySearch) -> Vec<KeptQuery> {
    let mut rows: Vec<KeptQuery> = Vec::new();
    for query in all {
        let is_same = |row: &&mut KeptQuery| {
            (&row.client, &row.name, row.rtype, row.rcode, &row.source)
                == (&query.client, &query.name, query.rtype, query.rcode, &query.source)
        };
        match rows.iter_mut().rfind(is_same).filter(|row| row.at_ms + 1000 > query.at_ms) {
            Some(row) => row.count += 1,
            None => rows.push(query.clone()),
        }
    }
    rows.retain(|row| {
        let is_name = match &wanted.names {
            None => true,
            Some(WantedNames::Below(domain)) => row.name.is_at_or_below(domain),
            Some(WantedNames::With(text)) => {
                row.name.labels().any(|label| label.windows(text.len()).any(|part| part == text))
            }
        };
        let is_answer = match wanted.answers {
            WantedAnswers::All => true,
            WantedAnswers::Blocked => matches!(row.source, AnswerSource::Blocked(_)),
            WantedAnswers::Answered => row.rcode != 2 && !matches!(row.source, AnswerSource::Blocked(_)),
            WantedAnswers::Errors => row.rcode == 2,
            WantedAnswers::Slow => row.took_us >= 100_000,
        };
        let is_client = wanted.clients.as_ref().is_none_or(|clients| clients.include(&row.client));
        is_name && is_answer && is_client && (wanted.from_ms..wanted.until_ms).contains(&row.at_ms)
    });
    rows.reverse();
    if let Some(last) = rows.get((wanted.limit as usize).wrapping_sub(1)).map(|row| row.at_ms) {
        rows.retain(|row| row.at_ms >= last);
    }
    rows
}

#[test]
fn a_search_finds_what_a_simple_one_finds() {
    let all = queries(3000, 1);
    let mut block = OpenBlock::default();
    assert!(all.iter().all(|query| add(&mut block, query)));
    let bytes = seal(&block).expect("it can be read");
    let until_ms = all.last().map_or(0, |last| last.at_ms + 1);
    let whole = QuerySearch { until_ms, limit: 10_000, ..QuerySearch::default() };
    let of = |hardware: u8, network: &str| WantedClients {
        hardware: (hardware > 0).then_some(HardwareAddress([2, 0, 0x5e, 0, 0x53, hardware])).into_iter().collect(),
        networks: vec![network.parse().expect("a network")],
    };
    let below = |text| Some(WantedNames::Below(name(text)));
    let searches = [
        whole.clone(),
        QuerySearch { names: below("shop.example"), ..whole.clone() },
        QuerySearch { names: below("."), ..whole.clone() },
        QuerySearch { names: below("nobody.example"), ..whole.clone() },
        QuerySearch { names: Some(WantedNames::With(b"shop".to_vec())), ..whole.clone() },
        QuerySearch { names: Some(WantedNames::With(b"a.b".to_vec())), limit: 7, ..whole.clone() },
        QuerySearch {
            names: Some(WantedNames::With(b"example".to_vec())),
            answers: WantedAnswers::Slow,
            ..whole.clone()
        },
        QuerySearch { clients: Some(of(1, "192.0.2.1/32")), answers: WantedAnswers::Blocked, ..whole.clone() },
        QuerySearch { clients: Some(of(0, "192.0.2.0/30")), answers: WantedAnswers::Errors, limit: 3, ..whole.clone() },
        QuerySearch { from_ms: NOW_MS + 600_000, until_ms: NOW_MS + 1_200_000, ..whole.clone() },
        QuerySearch { from_ms: until_ms, ..whole.clone() },
        QuerySearch { limit: 1, ..whole },
    ];
    for wanted in searches {
        let expected = expected(&all, &wanted);
        assert_eq!(search(&block, &wanted), Some(expected.clone()), "{wanted:?}");
        assert_eq!(found_in(&bytes, &wanted), Some(expected), "{wanted:?}");
    }
}

#[test]
fn a_damaged_block_is_refused_and_never_panics() {
    let mut block = OpenBlock::default();
    queries(300, 2).iter().for_each(|query| assert!(add(&mut block, query)));
    let bytes = seal(&block).expect("it can be read");
    let wanted = QuerySearch { until_ms: u64::MAX, limit: 1000, ..QuerySearch::default() };
    let (head, content) = sealed(&bytes);
    assert_eq!(head.content_len(), content.len() as u64);
    for end in 0..content.len() {
        let cut =
            |range: std::ops::Range<u64>| Some(content[..end].get(range.start as usize..range.end as usize)?.to_vec());
        assert_eq!(search(&SealedBlock { head: &head, read: cut }, &wanted), None, "{end}");
    }
    let mut random = StdRng::seed_from_u64(3);
    for _ in 0..2000 {
        let mut damaged = bytes.clone();
        let at = random.random_range(0..damaged.len());
        damaged[at] ^= 1 << random.random_range(0..8);
        if let Ok((head, length)) = SealedHead::read(&damaged) {
            let read = |range: std::ops::Range<u64>| {
                Some(damaged.get(length..)?.get(range.start as usize..range.end as usize)?.to_vec())
            };
            let block = SealedBlock { head: &head, read };
            let _ = (search(&block, &wanted), Figures::default().add(&block, 0..usize::MAX));
        }
    }
}

#[test]
fn a_block_ends_when_it_is_full_or_the_clock_was_set_back() {
    let mut block = OpenBlock::default();
    let query =
        |at_ms, number: u32| KeptQuery { at_ms, name: name(&format!("n{number}.test")), ..queries(1, 1).remove(0) };
    for number in 0..1 << 16 {
        assert!(add(&mut block, &query(NOW_MS, number)));
    }
    assert!(!add(&mut block, &query(NOW_MS, 1 << 16)));
    assert_eq!(block.span(), BlockSpan { first_ms: NOW_MS, last_ms: NOW_MS, rows: 1 << 16 });
    let mut block = OpenBlock::default();
    assert!(add(&mut block, &query(NOW_MS, 1)) && add(&mut block, &query(NOW_MS - 200, 2)));
    assert_eq!(block.span().last_ms, NOW_MS, "threads report at different times");
    assert!(!add(&mut block, &query(NOW_MS - 60_000, 3)));
    assert!(!add(&mut block, &query(NOW_MS + (1 << 32), 3)));
}

#[test]
fn answered_addresses_are_found_again_and_do_not_split_the_count_of_a_name() {
    let plain = queries(40, 6);
    let (mut with, mut without, mut expected) = (OpenBlock::default(), OpenBlock::default(), Vec::new());
    for (number, query) in (0..).zip(plain) {
        let query = KeptQuery { at_ms: NOW_MS + number * 1000, ..query };
        expected.insert(0, KeptQuery { addresses: vec![number as u8 % 5; number as usize % 3 * 16], ..query.clone() });
        assert!(add(&mut without, &query) && add(&mut with, &expected[0]));
    }
    let all = QuerySearch { until_ms: u64::MAX, limit: 1000, ..QuerySearch::default() };
    let bytes = seal(&with).expect("it can be read");
    assert_eq!(search(&with, &all).as_ref(), Some(&expected));
    assert_eq!(found_in(&bytes, &all), Some(expected));
    let [mut split, mut whole] = [Figures::default(), Figures::default()];
    assert!(split.add(&with, 0..usize::MAX).and(whole.add(&without, 0..usize::MAX)).is_some());
    assert_eq!(split.between(0, u64::MAX), whole.between(0, u64::MAX));

    let mut golden = Golden::stored("answered_addresses");
    golden.readable("a sealed block", &bytes, |bytes| {
        let found = found_in(bytes, &all).expect("it can be read");
        found.into_iter().flat_map(|query| query.addresses).collect()
    });
    golden.check();
}

#[test]
fn figures_are_equal_however_they_are_added() {
    let all = queries(4000, 4);
    let end = all.last().map_or(0, |last| last.at_ms + 1);
    let mut block = OpenBlock::default();
    let (mut at_once, mut in_steps, mut counted) = (Figures::default(), Figures::default(), 0);
    for (index, query) in all.iter().enumerate() {
        assert!(add(&mut block, query));
        if index % 97 == 0 {
            // The count of a row can still grow for a second.
            let rows = rows_before(&block, query.at_ms.saturating_sub(1000));
            in_steps.add(&block, counted..rows).expect("it can be read");
            counted = rows;
        }
    }
    in_steps.add(&block, counted..usize::MAX).expect("it can be read");
    at_once.add(&block, 0..usize::MAX).expect("it can be read");
    let (total, traffic) = at_once.between(0, end);
    assert_eq!((&total, &traffic), (&in_steps.between(0, end).0, &in_steps.between(0, end).1));
    assert_eq!(total.queries, 4000);
    assert_eq!(total.queries, traffic.iter().map(|part| part.queries).sum::<u64>());
    let blocked = all.iter().filter(|query| matches!(query.source, AnswerSource::Blocked(_))).count() as u64;
    assert_eq!((total.blocked, total.blocked_names.iter().map(|(_, count)| count).sum()), (blocked, blocked));
    let busiest = total.clients.iter().next().expect("there are clients");
    assert_eq!(busiest.1, all.iter().filter(|query| query.client == busiest.0).count() as u64);

    // Old minutes become hours and days without any loss, and then forget who it was.
    let day_ms = 24 * 3_600_000;
    for days in [1, 3, 20] {
        at_once.tidy(end + days * day_ms, 7 * day_ms);
        let (sum, _) = at_once.between(0, u64::MAX);
        assert_eq!((sum.queries, sum.errors, &sum.types), (total.queries, total.errors, &total.types), "{days}");
        assert_eq!(sum.clients.iter().next().is_some(), days < 7, "{days}");
    }
    at_once.tidy(end + 40 * day_ms, 7 * day_ms);
    assert_eq!(at_once.between(0, u64::MAX).0, FigureSum::default());
}

#[test]
fn the_sums_of_nodes_keep_the_most_frequent_values() {
    // A flood of random names, and some that users ask for.
    let flood = |seed: u64| (0..5000).map(move |number| (format!("{seed}-{number}"), 1));
    let mut sum = TopCounts::default();
    for node in 0..30 {
        let usual = (0..20).map(|rank| (format!("name{rank}"), 100 - rank));
        sum.merge(&TopCounts::new(flood(node).chain(usual)));
    }
    let first: Vec<(String, u64)> = sum.iter().take(20).cloned().collect();
    let expected: Vec<(String, u64)> = (0..20).map(|rank| (format!("name{rank}"), 30 * (100 - rank))).collect();
    assert_eq!(first, expected);
    assert_eq!(sum.iter().count(), 200);
}

#[test]
fn sources_get_their_familiar_names() {
    let shown = |zone: &str| AnswerSource::Blocked(zone.into()).to_string();
    assert_eq!(shown("ads.list."), "the list ads");
    assert_eq!(shown("kids.group."), "the group kids");
    assert_eq!(shown("rpz."), "a rule of the cluster");
    assert_eq!(shown("policy.example."), "the policy zone policy.example.");
}

#[test]
fn the_golden_blocks_and_figures() {
    let mut block = OpenBlock::default();
    queries(20, 5).iter().for_each(|query| assert!(add(&mut block, query)));
    let mut figures = Figures::default();
    figures.add(&block, 0..usize::MAX).expect("it can be read");
    figures.add_upstream(NOW_MS, &"192.0.2.53".into(), Some(9000));
    let cache = Vec::from_iter(figures.cache_counts().map(std::mem::take));
    let (sum, mut traffic) = figures.between(0, u64::MAX);
    let details = Vec::from_iter(traffic.iter_mut().map(|it| std::mem::take(&mut it.details)));
    let kept = KeptSpan { since_ms: Some(NOW_MS), now_ms: NOW_MS, problem: None, gaps: Vec::new() };

    let mut golden = Golden::stored("queries");
    golden.value("AnswerKind", &block.kinds().expect("it can be read")[0]);
    let rule = LoggedRule {
        subject: "*.ads.test",
        hours: grapevine_configuration::policy::Hours::of_label("2000-0700-sat"),
        is_for_client: true,
    };
    golden.value("PolicyMatch", &PolicyMatch::new(&name("rpz."), Some(rule)));
    golden.value("BlockSpan", &block.span());
    golden.value("Figures", &figures);
    golden.value("CacheCounts", &cache[0]);
    let bytes = seal(&block).expect("it can be read");
    golden.value("SealedHead", &SealedHead::read(&bytes).expect("it is right").0);
    golden.readable("a sealed block", &bytes, |bytes| {
        let wanted = QuerySearch { until_ms: u64::MAX, limit: 100, ..QuerySearch::default() };
        grapevine_dns::codec::encode(&found_in(bytes, &wanted).expect("it can be read"))
    });
    golden.check();

    let mut golden = Golden::sent("figures");
    golden.value("DurationSketch", &sum.took);
    golden.value("TopCounts", &sum.names);
    golden.value("UpstreamFigures", &sum.upstreams.values().next().expect("there is one").clone());
    golden.value("FigureSum", &sum);
    golden.value("Traffic", &traffic[0]);
    golden.value("TrafficDetails", &details[0]);
    golden.value("NodeFigures", &NodeFigures { sum, traffic, kept });
    golden.check();
}
