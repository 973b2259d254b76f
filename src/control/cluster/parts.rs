//! The parts of a running node, by type. Features take what they need from here once, when they are created.

use std::any::{Any, TypeId, type_name};
use std::collections::HashMap;
use std::sync::Arc;

use axum::extract::FromRef;

/// A state that is created from other parts when it is first needed. Components must not need each other in a cycle.
pub trait Component: Send + Sync + 'static {
    /// Builds the component from the parts that it needs.
    fn new(parts: &mut Parts) -> Self
    where
        Self: Sized;
}

/// The parts while the node starts: at most one value of each type.
///
/// A missing part is a programming error, and panics at every start. A handler may extract only components that a feature has created.
#[derive(Debug, Default)]
pub struct Parts(HashMap<TypeId, Box<dyn Any + Send + Sync>>);

/// The parts of a node that has started. Handlers extract a component from it as `State<Arc<T>>`.
#[derive(Clone, Debug)]
pub struct Registry(Arc<Parts>);

impl Parts {
    /// Adds a part. No other one may have its type.
    pub fn provide<T: Send + Sync + 'static>(&mut self, part: T) -> &mut Parts {
        let replaced = self.0.insert(TypeId::of::<T>(), Box::new(part));
        assert!(replaced.is_none(), "{} is provided twice", type_name::<T>());
        self
    }

    /// A clone of a part.
    pub fn get<T: Clone + 'static>(&self) -> T {
        self.0.get(&TypeId::of::<T>()).and_then(|part| part.downcast_ref()).cloned().unwrap_or_else(missing)
    }

    /// Removes a part that has only one user, such as the receiver of a channel.
    pub fn take<T: 'static>(&mut self) -> T {
        self.0.remove(&TypeId::of::<T>()).and_then(|part| part.downcast().ok()).map_or_else(missing, |part| *part)
    }

    /// The one instance of a component.
    pub fn component<T: Component>(&mut self) -> Arc<T> {
        if !self.0.contains_key(&TypeId::of::<Arc<T>>()) {
            let component = Arc::new(T::new(self));
            self.provide(component);
        }
        self.get()
    }

    /// Ends the start.
    pub fn into_registry(self) -> Registry {
        Registry(Arc::new(self))
    }
}

impl Registry {
    /// A clone of a part.
    pub fn get<T: Clone + 'static>(&self) -> T {
        self.0.get()
    }
}

impl<T: Component> FromRef<Registry> for Arc<T> {
    fn from_ref(registry: &Registry) -> Arc<T> {
        registry.get()
    }
}

fn missing<T>() -> T {
    panic!("the daemon provides no {}", type_name::<T>())
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Counter(u32);
    struct User(Arc<Counter>);

    impl Component for Counter {
        fn new(parts: &mut Parts) -> Counter {
            Counter(parts.take())
        }
    }

    impl Component for User {
        fn new(parts: &mut Parts) -> User {
            User(parts.component())
        }
    }

    #[test]
    fn a_component_is_created_once_and_shared() {
        let mut parts = Parts::default();
        let user = parts.provide(7_u32).component::<User>();
        assert!(Arc::ptr_eq(&user.0, &parts.component()));
        assert_eq!(Arc::<Counter>::from_ref(&parts.into_registry()).0, 7);
    }

    #[test]
    #[should_panic = "the daemon provides no u32"]
    fn a_missing_part_is_named() {
        Parts::default().component::<User>();
    }
}
