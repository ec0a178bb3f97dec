//! The timers of the components that serve clients, which run as one timer of the broker (`broker::timers`).

use super::Clients;
use crate::registrar::Registrar;
use crate::session::env::SessionEnv;
use crate::session::handles::revocation::RevocationScope;
use base::{Mono, timer_table};
use context::limits::Limits;

timer_table! {
    /// The checks in the order in which they run. Each tests for itself whether it has work that is due.
    enum Check {
        WaitingLogins,
        SchemaRegistrations,
        SchemaQueries,
        TransactionRetries,
        /// Stores when secrets were last used, and notices those that have expired.
        UserSecrets,
        /// Follows `UserSecrets`, which can queue more of them.
        PermissionRechecks,
        Liveness,
        /// Wakes the subscriptions that wait for a role's dispatch rate.
        ThrottledRoles,
        TopicWatchers,
    }
}

impl Clients {
    /// When to call [`Self::run_due_checks`].
    pub(crate) fn checks_deadline(&self, schemas: &Registrar, limits: &Limits) -> Option<Mono> {
        Check::earliest(|check| match check {
            Check::WaitingLogins => self.auth.passwords.next_deadline(),
            Check::SchemaRegistrations => schemas.next_deadline(),
            Check::SchemaQueries => self.schema_queries.next_deadline(),
            Check::TransactionRetries => self.transactions.next_deadline(),
            Check::UserSecrets => self.users.next_deadline(),
            Check::PermissionRechecks => self.rechecks.next_deadline(),
            Check::Liveness => self.liveness.next_deadline(),
            Check::ThrottledRoles => limits.roles.next_wakeup(),
            Check::TopicWatchers => self.listings.watchers_deadline(),
        })
    }

    pub(crate) fn run_due_checks(&mut self, env: &mut SessionEnv<'_>) {
        for &check in Check::ALL {
            self.run_check(check, env);
        }
    }

    fn run_check(&mut self, check: Check, env: &mut SessionEnv<'_>) {
        match check {
            Check::WaitingLogins => self.auth.continue_logins(env),
            Check::SchemaRegistrations => {
                for registered in env.schemas.on_deadline(env.now, env.router.core, env.router.out) {
                    self.resume_after_schema(Some(registered), env);
                }
            }
            Check::SchemaQueries => self.schema_queries.finish_schema_queries(None, env),
            Check::TransactionRetries => self.transactions.retry(env),
            Check::UserSecrets => {
                let may_have_expired = self.users.on_deadline(env.now, env.router.core, env.router.out);
                if may_have_expired {
                    let scope = RevocationScope { tokens: true, ..Default::default() };
                    self.rechecks.recheck_affected(&scope, &self.handles, env);
                }
            }
            Check::PermissionRechecks => self.rechecks.run_rechecks(&self.handles, env),
            Check::Liveness => self.liveness.close_unresponsive(&mut self.handles, env),
            Check::ThrottledRoles => env.resume_throttled_roles(),
            Check::TopicWatchers => {
                // The checks above may have ended connections, whose watchers must not be notified.
                self.release_closing(env.sessions);
                env.router.out.work.begin_step();
                self.listings.notify_watchers(env);
            }
        }
    }
}
