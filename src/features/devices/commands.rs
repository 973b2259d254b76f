//! `grapevine device`: the devices of clients, and their names.

use std::net::IpAddr;

use grapevine_control::cli::{
    CommandFailure, ControlArgs, Exit, OutputArgs, ShowArgs, TextTable, ago, change_policy, print, print_json,
    print_policy_change, wrap,
};
use grapevine_dns::text::and_more;
use grapevine_io::host::wall_ms;

use super::handlers::{DEVICES, DeviceReport, FORGET_DEVICE, NAME_DEVICE, NameDevice};

/// The most addresses that a line of the table shows. Phones have many.
const MAX_SHOWN: usize = 3;

/// Lists and names the devices of clients; the default verb is `list`
#[derive(clap::Args, Debug)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct DeviceArgs {
    #[command(subcommand)]
    command: Option<DeviceCommand>,
    #[command(flatten)]
    list: OutputArgs,
}

#[derive(clap::Subcommand, Debug)]
enum DeviceCommand {
    /// Lists the devices with their addresses and groups
    List(OutputArgs),
    /// Shows a named device with its addresses and group
    Show(ShowArgs),
    /// Names a device, so that groups match it even when its addresses change
    Set {
        /// The device's IP address, MAC address or current name
        device: String,
        /// The new name: letters, digits and hyphens
        name: String,
        #[command(flatten)]
        control: ControlArgs,
    },
    /// Removes a device's name
    Remove {
        /// The name
        name: String,
        #[command(flatten)]
        control: ControlArgs,
    },
}

pub(crate) fn run(args: &DeviceArgs) -> Result<Exit, CommandFailure> {
    match &args.command {
        None => list(&args.list),
        Some(DeviceCommand::List(args)) => list(args),
        Some(DeviceCommand::Show(args)) => {
            let devices = args.control.ask(DEVICES)?.devices;
            let device = args.select(devices, |device| device.name.as_ref());
            args.print("device", device, |device| {
                let addresses = Vec::from_iter(device.addresses.iter().map(IpAddr::to_string));
                let lists = [("MAC", &device.hardware, 1), ("IP", &addresses, MAX_SHOWN)];
                let shortened = lists.into_iter().filter(|(_, all, shown)| all.len() > *shown);
                let all: String =
                    shortened.map(|(kind, all, _)| format!("{kind} addresses: {}\n", all.join(" "))).collect();
                render(&[device], wall_ms()) + &all
            })
        }
        Some(DeviceCommand::Set { device, name, control }) => {
            let request = NameDevice { device: device.clone(), name: name.clone() };
            print_policy_change(&change_policy(&control.client()?, NAME_DEVICE.with(&request))?)
        }
        Some(DeviceCommand::Remove { name, control }) => {
            print_policy_change(&change_policy(&control.client()?, FORGET_DEVICE.with(name))?)
        }
    }
}

fn list(args: &OutputArgs) -> Result<Exit, CommandFailure> {
    let report = args.control.ask(DEVICES)?;
    if args.json.json {
        print_json(&report)?;
        return Ok(Exit::Ok);
    }
    if report.devices.is_empty() {
        print("no device has sent a query yet\n")?;
    } else {
        print(&render(&report.devices, wall_ms()))?;
    }
    if !report.notes.is_empty() {
        print(&format!("\n{}", report.notes.iter().map(|note| wrap(note, "  ")).collect::<String>()))?;
    }
    Ok(Exit::Ok)
}

fn render(devices: &[DeviceReport], now_ms: u64) -> String {
    let mut table = TextTable::new(&["DEVICE", "GROUP", "SEEN", "HARDWARE", "ADDRESSES"]);
    for device in devices {
        let name = device.name.clone().unwrap_or_else(|| "-".to_owned());
        let seen = device.seen_ms.map_or("-".to_owned(), |seen_ms| ago(seen_ms, now_ms));
        let mut hardware = device.hardware.first().cloned().unwrap_or_else(|| "-".to_owned());
        if device.is_random {
            hardware.push_str(" (made up)");
        }
        let shown: Vec<String> = device.addresses.iter().take(MAX_SHOWN).map(IpAddr::to_string).collect();
        let more = device.addresses.len().saturating_sub(MAX_SHOWN);
        let more = and_more(more);
        let group = device.group.clone().unwrap_or_else(|| "-".to_owned());
        table.row([name, group, seen, hardware, format!("{}{more}", shown.join(" "))]);
    }
    table.render()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_device_is_a_line_with_its_group_and_its_addresses() {
        let device = |name: Option<&str>, addresses: &[&str], is_random| DeviceReport {
            name: name.map(str::to_owned),
            is_random,
            hardware: vec!["02:00:5e:00:53:01".to_owned()],
            addresses: addresses.iter().map(|address| address.parse().expect("an address")).collect(),
            seen_ms: Some(60_000),
            ..DeviceReport::default()
        };
        let many = ["192.0.2.17", "2001:db8::1", "2001:db8::2", "2001:db8::3", "2001:db8::4"];
        let devices = [device(Some("tablet"), &many, true), device(None, &["192.0.2.18"], false)];
        let expected = "\
DEVICE  GROUP  SEEN    HARDWARE                     ADDRESSES
tablet  -      1m ago  02:00:5e:00:53:01 (made up)  192.0.2.17 2001:db8::1 2001:db8::2 and 2 more
-       -      1m ago  02:00:5e:00:53:01            192.0.2.18
";
        assert_eq!(render(&devices, 120_000), expected);
    }
}
