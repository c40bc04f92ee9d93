//! The replicated log under a service, chosen by an option.

use serde::{Deserialize, Serialize};
use tribunal_history::{FaultFamily, NodeId};

use super::{Service, ServiceMessage};
use crate::machine::Machine;
use crate::multi_paxos::MultiPaxos;
use crate::nested::Nesting;
use crate::primary_backup_elected::NewestLogLeads;
use crate::raft::Raft;
use crate::{
    Config, Core, Effects, Event, EventContext, NodeOption, Recovered, Refused, ReplicatedLog,
    Response,
};

macro_rules! logs {
    ($($name:ident($core:ty) = $word:literal in $module:ident),* $(,)?) => {
        /// Protocol of the log under a service.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
        pub enum LogKind {
            $(#[doc = concat!("The system `", $word, "`.")] $name,)*
        }

        /// Message of the log under a service.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
        pub enum LogMessage {
            $(#[doc = concat!("Message of `", $word, "`.")] $name(<$core as Core>::Message),)*
        }

        /// Record of the log under a service.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
        pub enum LogRecord {
            $(#[doc = concat!("Record of `", $word, "`.")] $name(<$core as Core>::Record),)*
        }

        #[derive(Clone, Debug, PartialEq, Eq, Hash)]
        pub(super) enum AnyLog {
            $($name(Box<$core>),)*
        }

        pub(crate) const OPTION: NodeOption = NodeOption::words(
            "log",
            "protocol that replicates the service",
            &[$($word),*],
            |config, word| config.log = [$(LogKind::$name),*][word as usize],
        );

        /// Faults under which the configured log is linearizable.
        pub(crate) fn survived_faults(config: &Config) -> Vec<FaultFamily> {
            let claim = match config.log { $(LogKind::$name => crate::$module::INFO.claim,)* };
            claim(config).rungs.swap_remove(0).faults
        }

        impl AnyLog {
            pub(super) fn recover(
                config: &Config,
                me: NodeId,
                disk: Recovered<LogRecord>,
            ) -> Result<AnyLog, Refused> {
                let Recovered { snapshot, records, repaired } = disk;
                match config.log {
                    $(LogKind::$name => {
                        let own = |record| match record {
                            LogRecord::$name(record) => Ok(record),
                            _ => Err(Refused { reason: "the disk holds another log".into() }),
                        };
                        let records = records.into_iter().map(own).collect::<Result<Vec<_>, _>>()?;
                        let disk = Recovered { snapshot, records, repaired };
                        Ok(AnyLog::$name(Box::new(Core::recover(config, me, disk)?)))
                    })*
                }
            }

            /// Passes an event to the log. Returns its answers to the agent's requests.
            pub(super) fn handle(
                &mut self,
                at: EventContext,
                event: Event<LogMessage>,
                out: &mut Effects<Service>,
            ) -> Vec<(u64, Response)> {
                match self {
                    $(AnyLog::$name(core) => {
                        let nesting = Nesting::<$core, Service> {
                            message: |message| ServiceMessage::Log(LogMessage::$name(message)),
                            record: LogRecord::$name,
                            first_timer: 0,
                            kept: None,
                        };
                        let event = event.filter_map(|message| match message {
                            LogMessage::$name(message) => Some(message),
                            _ => None,
                        });
                        event.map_or_else(Vec::new, |it| nesting.handle(core, (at, it), out))
                    })*
                }
            }

            pub(super) fn view(&self) -> &dyn ReplicatedLog {
                match self { $(AnyLog::$name(core) => &**core,)* }
            }

            pub(super) fn machine(&self) -> &Machine {
                match self { $(AnyLog::$name(core) => core.machine(),)* }
            }
        }

        impl LogMessage {
            pub(super) fn describe(&self) -> (String, Option<u64>) {
                match self { $(LogMessage::$name(it) => <$core as Core>::describe_message(it),)* }
            }
        }
    };
}

logs! {
    Raft(Raft) = "raft" in raft,
    MultiPaxos(MultiPaxos) = "multi-paxos" in multi_paxos,
    PrimaryBackup(NewestLogLeads) = "primary-backup-elected" in primary_backup_elected,
}
