//! Lines that wait to be written to standard error. Only the thread that writes them stops while a pipe is full or a terminal is
//! paused.

use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

/// The most bytes that wait. Further lines are left out.
const MAX_WAITING: usize = 4 << 20;
/// How long the last lines wait for their reader.
const LAST_LINES: Duration = Duration::from_secs(1);

/// Lines that wait for the thread that writes them.
#[derive(Debug, Default)]
pub(super) struct Lines {
    queue: Mutex<Queue>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct Queue {
    text: Vec<u8>,
    /// Lines that were left out.
    missing: u64,
    is_writing: bool,
}

impl Lines {
    /// Starts the thread. `tell` logs that this many lines are missing.
    pub(super) fn start(
        out: impl Write + Send + 'static,
        tell: impl Fn(u64) + Send + 'static,
    ) -> io::Result<Arc<Lines>> {
        let lines = Arc::<Lines>::default();
        let thread = Arc::clone(&lines);
        std::thread::Builder::new().name("log".to_owned()).spawn(move || thread.write(out, tell))?;
        Ok(lines)
    }

    /// Adds a line, whose parts these are, unless more than one part in `share` of the room is taken.
    pub(super) fn add(&self, line: &[&[u8]], share: usize) {
        let mut queue = self.queue.lock();
        if queue.text.len() > MAX_WAITING / share {
            queue.missing += 1;
            return;
        }
        line.iter().for_each(|part| queue.text.extend_from_slice(part));
        self.changed.notify_all();
    }

    /// Waits until everything is written, but not long for a reader that does not read.
    pub(super) fn finish(&self) {
        let is_unfinished = |queue: &mut Queue| queue.is_writing || !queue.text.is_empty();
        self.changed.wait_while_for(&mut self.queue.lock(), is_unfinished, LAST_LINES);
    }

    fn write(&self, mut out: impl Write, tell: impl Fn(u64)) {
        loop {
            let mut queue = self.queue.lock();
            self.changed.wait_while(&mut queue, |queue| queue.text.is_empty());
            let (text, missing) = (std::mem::take(&mut queue.text), std::mem::take(&mut queue.missing));
            queue.is_writing = true;
            drop(queue);
            if missing > 0 {
                // This becomes the first line after the text, where the others are missing.
                tell(missing);
            }
            // Where nobody can read, there is nobody to tell.
            let _ = out.write_all(&text);
            self.queue.lock().is_writing = false;
            self.changed.notify_all();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read;
    use std::sync::mpsc;
    use std::time::Instant;

    use super::*;

    const DEADLINE: Duration = Duration::from_secs(45);

    #[test]
    fn without_a_reader_lines_are_left_out_and_counted() {
        let (mut reader, writer) = io::pipe().expect("a pipe");
        let (told, missing) = mpsc::channel();
        let lines = Lines::start(writer, move |lines| told.send(lines).expect("the test listens")).expect("a thread");
        let more_than_a_pipe_holds = [b'\n'; 1 << 20];
        lines.add(&[&more_than_a_pipe_holds], 1);
        let end = Instant::now() + DEADLINE;
        while !lines.queue.lock().is_writing {
            assert!(Instant::now() < end, "the thread writes");
            std::thread::yield_now();
        }
        while lines.queue.lock().missing < 10 {
            lines.add(&[b"one of many lines\n"], 1);
        }
        lines.finish();
        assert_eq!(lines.queue.lock().missing, 10, "it gave up waiting");

        let waiting = more_than_a_pipe_holds.len() + lines.queue.lock().text.len();
        reader.read_exact(&mut vec![0; waiting]).expect("the lines that waited");
        assert_eq!(missing.recv_timeout(DEADLINE), Ok(10));
    }

    #[test]
    fn many_lines_of_one_kind_leave_room_for_others() {
        let lines = Lines::default();
        while lines.queue.lock().missing == 0 {
            lines.add(&[b"a query\n"], 2);
        }
        lines.add(&[b"<4>", b"a warning\n"], 1);
        assert!(lines.queue.lock().text.ends_with(b"a query\n<4>a warning\n"));
    }
}
