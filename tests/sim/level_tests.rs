//! The cluster level when new nodes meet.

use std::time::Duration;

use grapevine_configuration::system_tables::LOWEST_LEVEL;

use crate::network::Network;
use crate::world::World;

#[test]
fn new_nodes_that_find_only_each_other_at_first_do_not_expel_the_old_members_of_their_seed() {
    let mut world = World::new(1, 4, Network::good(), false);
    world.machines[1].is_old = true;
    world.start(0, &[]);
    world.start(1, &[0]);
    // The node with the lower address starts the new cluster, and only the other one knows the seed.
    world.network.cut(3, 0);
    world.start(2, &[3]);
    world.start(3, &[0, 2]);
    world.run_until(Duration::from_secs(30));
    world.network.heal();
    world.run_until(Duration::from_secs(200));
    for machine in &world.machines {
        let status = machine.node.as_ref().expect("it runs").node_status(machine.clock(world.now));
        assert_eq!((status.level, status.names_alive().count()), (LOWEST_LEVEL, 4), "{}", machine.name);
    }
}
