//! The functions of Unbound's library, loaded when they are needed.
//!
//! The program works without the library unless full recursion is enabled. Signatures are those of `unbound-event.h`,
//! which have been the same since version 1.7 (2018); later versions only added to the end. The library waits for its sockets
//! with libevent, which all distributions build it with, and through which this process waits for the node too.
#![expect(unsafe_code, reason = "the library is written in C")]

use std::cell::RefCell;
use std::ffi::{CStr, CString, c_char, c_int, c_short, c_void};
use std::os::fd::{AsRawFd, BorrowedFd};
use std::ptr::{self, NonNull};

use libloading::Library;

/// The name of the library, with the version of its interface.
const FILE: &str = "libunbound.so.8";
/// The class of the Internet.
const CLASS_IN: c_int = 1;

/// Return from the loop as soon as something has happened (`event2/event.h`).
const ONCE: c_int = 1;
/// Events of a descriptor: it can be read or written, and goes on being watched.
const READABLE: c_short = 0x02;
const WRITABLE: c_short = 0x04;
const PERSISTENT: c_short = 0x10;
/// The results of a validation: the signatures are wrong, or valid up to a trusted key.
const BOGUS: c_int = 1;
const SECURE: c_int = 2;

/// Tag, response code, message with its length, signatures, and why they are wrong. Newer versions pass one argument more.
type ResultCallback = extern "C" fn(*mut c_void, c_int, *mut c_void, c_int, c_int, *mut c_char);
type EventCallback = extern "C" fn(c_int, c_short, *mut c_void);

/// Declares the functions, and a constructor that finds them.
macro_rules! functions {
    ($($name:ident: $symbol:literal fn($($argument:ty),*) -> $result:ty;)*) => {
        struct Functions {
            $($name: unsafe extern "C" fn($($argument),*) -> $result,)*
            _library: Library,
        }

        impl Functions {
            fn load() -> Result<Functions, libloading::Error> {
                // SAFETY: the library's initialisers have no requirements. The types are those of its header, and the
                // functions are only used while the library is loaded.
                unsafe {
                    let library = Library::new(FILE)?;
                    Ok(Functions { $($name: *library.get($symbol)?,)* _library: library })
                }
            }
        }
    };
}

functions! {
    create: b"ub_ctx_create_event\0" fn(*mut c_void) -> *mut c_void;
    set_option: b"ub_ctx_set_option\0" fn(*mut c_void, *const c_char, *const c_char) -> c_int;
    add_trusted: b"ub_ctx_add_ta\0" fn(*mut c_void, *const c_char) -> c_int;
    follow_trusted: b"ub_ctx_add_ta_autr\0" fn(*mut c_void, *const c_char) -> c_int;
    set_stub: b"ub_ctx_set_stub\0" fn(*mut c_void, *const c_char, *const c_char, c_int) -> c_int;
    resolve: b"ub_resolve_event\0"
        fn(*mut c_void, *const c_char, c_int, c_int, *mut c_void, ResultCallback, *mut c_int) -> c_int;
    describe: b"ub_strerror\0" fn(c_int) -> *const c_char;
    new_events: b"event_base_new\0" fn() -> *mut c_void;
    run_events: b"event_base_loop\0" fn(*mut c_void, c_int) -> c_int;
    new_event: b"event_new\0" fn(*mut c_void, c_int, c_short, EventCallback, *mut c_void) -> *mut c_void;
    add_event: b"event_add\0" fn(*mut c_void, *const c_void) -> c_int;
    free_event: b"event_free\0" fn(*mut c_void) -> ();
}

/// The library's result for a query.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Resolved {
    /// The number that the query got.
    pub(super) tag: usize,
    /// The whole message, or else a response code.
    pub(super) message: Result<Vec<u8>, u8>,
    /// Whether all of it is signed, up to a trusted key.
    pub(super) is_secure: bool,
    /// Whether validation has failed.
    pub(super) is_bogus: bool,
}

/// Events that the library reported during a call.
#[derive(Debug, Default)]
pub(super) struct LibraryEvents {
    /// The tags of the descriptors that can be read or written.
    pub(super) ready: Vec<usize>,
    pub(super) resolved: Vec<Resolved>,
}

thread_local! {
    /// The callbacks only take notes, and run during calls on the same thread.
    static HAPPENED: RefCell<LibraryEvents> = RefCell::default();
}

extern "C" fn note_ready(_: c_int, _: c_short, tag: *mut c_void) {
    HAPPENED.with_borrow_mut(|happened| happened.ready.push(tag.addr()));
}

extern "C" fn note_result(
    tag: *mut c_void,
    rcode: c_int,
    message: *mut c_void,
    length: c_int,
    security: c_int,
    _reason: *mut c_char,
) {
    let length = usize::try_from(length).unwrap_or(0);
    let has_message = rcode == 0 && !message.is_null() && length > 0;
    // SAFETY: without an error the library passes a message of this length, which is valid during the call.
    let message = has_message.then(|| unsafe { std::slice::from_raw_parts(message.cast::<u8>(), length) }.to_vec());
    let resolved = Resolved {
        tag: tag.addr(),
        message: message.ok_or(rcode as u8),
        is_secure: security == SECURE,
        is_bogus: security == BOGUS,
    };
    HAPPENED.with_borrow_mut(|happened| happened.resolved.push(resolved));
}

/// The library with one context: settings and cache. It works during [`Unbound::wait`], on the same thread.
pub(super) struct Unbound {
    functions: Functions,
    /// The event loop. It has the library's sockets and timers too.
    events: NonNull<c_void>,
    context: NonNull<c_void>,
}

/// A descriptor that [`Unbound::wait`] watches. It must stay open until this is dropped.
pub(super) struct Watched {
    read: NonNull<c_void>,
    write: NonNull<c_void>,
    add: unsafe extern "C" fn(*mut c_void, *const c_void) -> c_int,
    free: unsafe extern "C" fn(*mut c_void),
}

/// Why a call of libunbound failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum UnboundError {
    /// The library cannot be loaded.
    #[error(
        "Unbound's library, built with libevent, cannot be used; on Debian and Ubuntu it is the package libunbound8 \
         ({0})"
    )]
    Load(libloading::Error),
    /// Its context cannot be allocated.
    #[error("there is no memory for Unbound's library")]
    NoContext,
    /// An event cannot be allocated.
    #[error("there is no memory for another connection")]
    NoEvent,
    /// An event cannot be added to the loop.
    #[error("a connection cannot be watched")]
    NotWatched,
    /// An argument has a NUL byte.
    #[error("a NUL byte")]
    Nul,
    /// It refuses an option.
    #[error("{option}: {error}")]
    Option { option: String, error: Box<UnboundError> },
    /// It returned an error code with this description.
    #[error("{0}")]
    Call(String),
}

impl Watched {
    /// Tells once when it can be written.
    pub(super) fn tell_when_writable(&self) {
        // SAFETY: the event is valid until it is freed. Without a time, it waits for ever.
        unsafe { (self.add)(self.write.as_ptr(), ptr::null()) };
    }
}

impl Drop for Watched {
    fn drop(&mut self) {
        for event in [self.read, self.write] {
            // SAFETY: nothing else frees it, and the callbacks do not use it.
            unsafe { (self.free)(event.as_ptr()) };
        }
    }
}

impl Unbound {
    /// Loads the library. Fails with an explanation.
    pub(super) fn load() -> Result<Unbound, UnboundError> {
        let functions = Functions::load().map_err(UnboundError::Load)?;
        let no_memory = || UnboundError::NoContext;
        // SAFETY: there are no requirements for the first call, and the result of the first one is what the second one needs.
        let (events, context) = unsafe {
            let events = NonNull::new((functions.new_events)()).ok_or_else(no_memory)?;
            (events, NonNull::new((functions.create)(events.as_ptr())).ok_or_else(no_memory)?)
        };
        Ok(Unbound { functions, events, context })
    }

    /// Sets an option of `unbound.conf`. All settings must come before the first query.
    pub(super) fn set(&self, option: &CStr, value: &str) -> Result<(), UnboundError> {
        let value = text(value)?;
        // SAFETY: the context is valid, and the library copies the strings.
        let result = unsafe { (self.functions.set_option)(self.context.as_ptr(), option.as_ptr(), value.as_ptr()) };
        self.check(result).map_err(|error| UnboundError::Option {
            option: option.to_string_lossy().into_owned(),
            error: Box::new(error),
        })
    }

    /// Trusts a DS or DNSKEY record.
    pub(super) fn trust(&self, record: &str) -> Result<(), UnboundError> {
        let record = text(record)?;
        // SAFETY: as in `set`.
        self.check(unsafe { (self.functions.add_trusted)(self.context.as_ptr(), record.as_ptr()) })
    }

    /// Trusts the keys in a file, and keeps them up to date there.
    pub(super) fn trust_file(&self, path: &str) -> Result<(), UnboundError> {
        let path = text(path)?;
        // SAFETY: as in `set`.
        self.check(unsafe { (self.functions.follow_trusted)(self.context.as_ptr(), path.as_ptr()) })
    }

    /// Adds the address of a server of the root zone, instead of the public ones.
    pub(super) fn add_root_server(&self, address: &str) -> Result<(), UnboundError> {
        let address = text(address)?;
        // SAFETY: as in `set`. The last argument says that the zone's own list of servers is asked for first.
        self.check(unsafe { (self.functions.set_stub)(self.context.as_ptr(), c".".as_ptr(), address.as_ptr(), 1) })
    }

    /// Begins to look for records. The name is in the form of master files. The result has the tag.
    pub(super) fn resolve(&self, name: &str, rtype: u16, tag: usize) -> Result<(), UnboundError> {
        let (name, tag) = (text(name)?, ptr::without_provenance_mut(tag));
        // SAFETY: the library copies the name and passes the tag to the callback, which does not use it as a pointer.
        let result = unsafe {
            let (context, rtype) = (self.context.as_ptr(), rtype.into());
            (self.functions.resolve)(context, name.as_ptr(), rtype, CLASS_IN, tag, note_result, ptr::null_mut())
        };
        self.check(result)
    }

    /// Watches a descriptor. Whenever it can be read, [`LibraryEvents`] has the tag.
    pub(super) fn watch(&self, descriptor: BorrowedFd<'_>, tag: usize) -> Result<Watched, UnboundError> {
        let event = |kinds| {
            let (fd, tag) = (descriptor.as_raw_fd(), ptr::without_provenance_mut(tag));
            // SAFETY: the callback does not use the tag as a pointer.
            let event = unsafe { (self.functions.new_event)(self.events.as_ptr(), fd, kinds, note_ready, tag) };
            NonNull::new(event).ok_or(UnboundError::NoEvent)
        };
        let (read, write) = (event(READABLE | PERSISTENT)?, event(WRITABLE)?);
        let watched = Watched { read, write, add: self.functions.add_event, free: self.functions.free_event };
        // SAFETY: as in `Watched::tell_when_writable`.
        let is_added = unsafe { (self.functions.add_event)(read.as_ptr(), ptr::null()) } == 0;
        if is_added { Ok(watched) } else { Err(UnboundError::NotWatched) }
    }

    /// Lets the library work until something has happened that is of interest here, or until it has done something.
    pub(super) fn wait(&self) {
        // SAFETY: the library registered valid events, and `Watched` removes its own before they become invalid.
        unsafe { (self.functions.run_events)(self.events.as_ptr(), ONCE) };
    }

    /// Takes the events since the last call.
    pub(super) fn happened(&self) -> LibraryEvents {
        HAPPENED.take()
    }

    fn check(&self, result: c_int) -> Result<(), UnboundError> {
        if result == 0 {
            return Ok(());
        }
        // SAFETY: the library returns a constant string for every number.
        let text = unsafe { CStr::from_ptr((self.functions.describe)(result)) };
        Err(UnboundError::Call(text.to_string_lossy().into_owned()))
    }
}

fn text(text: &str) -> Result<CString, UnboundError> {
    CString::new(text).map_err(|_| UnboundError::Nul)
}
