//! The CPU time and the memory of a server's processes, from the kernel.

use std::ops::Sub;
use std::{fs, io};

/// Clock ticks per second in /proc: 100 on Linux, whatever the kernel's own clock (USER_HZ, proc(5)).
const TICKS_PER_SECOND: f64 = 100.0;

/// CPU time in seconds.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Cpu {
    /// In the program.
    pub(crate) user_s: f64,
    /// In the kernel.
    pub(crate) system_s: f64,
}

impl Cpu {
    /// Both together.
    pub(crate) fn total_s(self) -> f64 {
        self.user_s + self.system_s
    }

    /// The time for a million operations, if this many took this time.
    pub(crate) fn per_million(self, count: u64) -> Cpu {
        let share = 1e6 / count.max(1) as f64;
        Cpu { user_s: self.user_s * share, system_s: self.system_s * share }
    }
}

impl Sub for Cpu {
    type Output = Cpu;

    fn sub(self, earlier: Cpu) -> Cpu {
        Cpu { user_s: self.user_s - earlier.user_s, system_s: self.system_s - earlier.system_s }
    }
}

/// The processes of a group.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Group(pub(crate) u32);

impl Group {
    /// CPU time of all processes of the group, and of those of their children that have ended.
    pub(crate) fn cpu(self) -> io::Result<Cpu> {
        let mut sum = Cpu::default();
        for (_, fields) in self.members()? {
            // user, system, and the same of children that have ended: fields 14 to 17 of proc(5).
            let ticks = |field: usize| fields.get(field - 3).and_then(|text| text.parse::<f64>().ok()).unwrap_or(0.0);
            sum.user_s += (ticks(14) + ticks(16)) / TICKS_PER_SECOND;
            sum.system_s += (ticks(15) + ticks(17)) / TICKS_PER_SECOND;
        }
        Ok(sum)
    }

    /// Proportional set size of all processes of the group in MB. Shared pages count once.
    pub(crate) fn pss_mb(self) -> io::Result<f64> {
        Ok(self.sizes_mb("smaps_rollup", "Pss:")?.iter().sum())
    }

    /// The same without the pages of files, such as the program, which the kernel can reclaim without swap.
    pub(crate) fn anonymous_mb(self) -> io::Result<f64> {
        Ok(self.pss_mb()? - self.sizes_mb("smaps_rollup", "Pss_File:")?.iter().sum::<f64>())
    }

    /// The highest memory of any process of the group, in MB (VmHWM).
    pub(crate) fn peak_mb(self) -> io::Result<f64> {
        Ok(self.sizes_mb("status", "VmHWM:")?.into_iter().fold(0.0, f64::max))
    }

    /// A size from a file in /proc, for each process.
    fn sizes_mb(self, file: &str, field: &str) -> io::Result<Vec<f64>> {
        let size = |(pid, _): (u32, Vec<String>)| {
            let text = fs::read_to_string(format!("/proc/{pid}/{file}")).ok()?;
            let kibibytes = text.lines().find_map(|line| line.strip_prefix(field))?.split_whitespace().next()?;
            Some(kibibytes.parse::<f64>().ok()? * 1.024e-3)
        };
        Ok(self.members()?.into_iter().filter_map(size).collect())
    }

    /// Each process with the fields of its stat file from the third on.
    fn members(self) -> io::Result<Vec<(u32, Vec<String>)>> {
        let mut members = Vec::new();
        for entry in fs::read_dir("/proc")? {
            let Some(pid) = entry?.file_name().to_str().and_then(|name| name.parse::<u32>().ok()) else { continue };
            // A process may end while it is read.
            let Ok(stat) = fs::read_to_string(format!("/proc/{pid}/stat")) else { continue };
            // The second field is a name in brackets that can contain any character.
            let Some((_, rest)) = stat.rsplit_once(") ") else { continue };
            let fields: Vec<String> = rest.split_whitespace().map(str::to_owned).collect();
            if fields.get(2).is_some_and(|group| *group == self.0.to_string()) {
                members.push((pid, fields));
            }
        }
        Ok(members)
    }
}
