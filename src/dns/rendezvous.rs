//! Shares tasks among the members by rendezvous hashing (Thaler and Ravishankar, 1998).
//!
//! Every member finds the same one for a task without asking. When a member leaves, only its own tasks move.

use std::hash::{Hash, Hasher};

use siphasher::sip::SipHasher13;

/// The member with one of these names that a task belongs to.
pub fn choose_member<'m>(task: &impl Hash, members: impl Iterator<Item = &'m str>) -> Option<&'m str> {
    HashedTask::of(task).owner(members)
}

/// A task whose type is erased. It has the same owner as in [`choose_member`].
#[derive(Clone, Debug)]
pub struct HashedTask(SipHasher13);

impl HashedTask {
    /// Hashes a task.
    pub fn of(task: &impl Hash) -> HashedTask {
        let mut hasher = SipHasher13::new();
        task.hash(&mut hasher);
        HashedTask(hasher)
    }

    /// The member with one of these names that the task belongs to.
    pub fn owner<'m>(&self, members: impl Iterator<Item = &'m str>) -> Option<&'m str> {
        members.max_by_key(|member| (self.weight(member), *member))
    }

    fn weight(&self, member: &str) -> u64 {
        let mut hasher = self.0;
        member.hash(&mut hasher);
        hasher.finish()
    }
}

/// The weight of a member for a task. Among several, the one with the greatest weight has it.
pub fn weight(task: &impl Hash, member: &str) -> u64 {
    HashedTask::of(task).weight(member)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_share_the_tasks_and_only_those_of_a_lost_member_move() {
        let (all, fewer) = (["n1", "n2", "n3", "n4", "n5"], ["n5", "n4", "n2", "n1"]);
        let mut tasks = [0; 5];
        for task in 0..5000 {
            let chosen = choose_member(&task, all.into_iter()).expect("a member");
            tasks[all.iter().position(|name| *name == chosen).expect("a member")] += 1;
            let next = choose_member(&task, fewer.into_iter()).expect("a member");
            assert!(next == chosen || chosen == "n3");
        }
        assert!(tasks.iter().all(|count| (800..1200).contains(count)), "{tasks:?}");
        assert_eq!(choose_member(&1, std::iter::empty()), None);
    }

    #[test]
    fn the_golden_choice_of_members() {
        let mut golden = crate::codec::golden::Golden::sent("rendezvous");
        let choose = |task: &str| choose_member(&task, ["ns1", "ns2", "ns3"].into_iter()).expect("a member");
        let chosen = ["catalogs", "corp.example.", "a", "b", "c", "d", "e", "f"].map(choose);
        golden.text("the members for eight tasks", &chosen.join(" "));
        golden.check();
    }
}
