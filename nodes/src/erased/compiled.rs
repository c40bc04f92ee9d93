//! Functions of a registered core, for a driver in another crate that knows the core's type. If
//! that driver called a generic core directly, its crate would compile the whole protocol again.

use std::any::Any;
use std::sync::Arc;

use tribunal_history::NodeId;

use crate::{
    Config, Core, CoreVisitor, Effects, Event, EventContext, Explored, Recovered, Refused, visit,
};

type Recover<C> = fn(&Config, NodeId, Recovered<<C as Core>::Record>) -> Result<C, Refused>;

/// The large functions of a [`Core`].
pub struct CoreFunctions<C: Core> {
    /// See [`Core::recover`].
    pub recover: Recover<C>,
    /// See [`Core::handle`].
    pub handle: fn(&mut C, EventContext, Event<C::Message>, &mut Effects<C>),
}

/// [`CoreFunctions`] of any registered core.
#[derive(Clone, Debug)]
pub struct CompiledCore(Arc<dyn Any + Send + Sync>);

impl CompiledCore {
    /// Registered core with this name.
    #[inline(never)]
    pub fn named(name: &str) -> Option<CompiledCore> {
        struct Erase;

        impl CoreVisitor for Erase {
            type Out = Box<dyn Any + Send + Sync>;
            fn visit<C: Explored>(self) -> Self::Out {
                Box::new(CoreFunctions { recover: C::recover, handle: C::handle })
            }
        }

        Some(CompiledCore(visit(name, Erase)?.into()))
    }

    /// The functions with their types.
    ///
    /// # Panics
    /// If `C` is not the named core.
    pub fn of<C: Core>(&self) -> &CoreFunctions<C> {
        self.0.downcast_ref().expect("invariant: all nodes run one protocol")
    }
}
