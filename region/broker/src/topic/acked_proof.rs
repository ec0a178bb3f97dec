//! What replicated subscriptions of a topic have acknowledged, for operators who compare regions.
//!
//! **What**  A region claims all that it has acknowledged, in pieces of [`CLAIM_PIECES`], as it would tell another region; and it says
//! what of another one's claim stands here and is not acknowledged.
//!
//! **Not here**  Comparing (`parity::AckedCheck`), the sets (`cursors`), who may ask (`admin`).

use crate::admin_command::{AdminReply, FailureKind};
use crate::env::SubId;
use crate::io::AdminId;
use crate::topic::admin::{fail, reply};
use crate::topic::{Topic, TopicEnv};
use base::{Position, SubscriptionName};
use cursors::{CursorView, Lacking, Told};
use parity::{AckedAnswer, AckedAsk, Lack, Opaque};

/// Ranges and words of batches in one claim: it comes back in a request, which has a bound.
const CLAIM_PIECES: usize = 16_384;

impl Topic {
    pub(crate) fn admin_acked(&self, id: AdminId, ask: &AckedAsk, env: &mut TopicEnv<'_>) {
        let Some(name) = &ask.subscription else {
            let subscriptions = self.replicated_names();
            return reply(
                env.out,
                id,
                AdminReply::Acked(Box::new(AckedAnswer { subscriptions, ..AckedAnswer::default() })),
            );
        };
        let sub = SubscriptionName::parse(name).ok().and_then(|name| self.subs.by_name.get(&name).copied());
        let sub = sub.filter(|id| self.is_shared(*id));
        let answer = match (sub, &ask.claim) {
            (None, None) => AckedAnswer::default(),
            (None, Some(_)) => AckedAnswer { lacks: Some(Lack::Subscription), ..AckedAnswer::default() },
            (Some(sub), None) => self.claims(sub, name, ask.page),
            (Some(sub), Some(claim)) => match Told::decode(&claim.0) {
                Ok(told) => AckedAnswer { lacks: Some(self.lacks(sub, &told)), ..AckedAnswer::default() },
                Err(error) => {
                    let reason = format!("the claim is none of a region of this version: {error}");
                    return fail(env.out, id, FailureKind::Precondition, reason);
                }
            },
        };
        reply(env.out, id, AdminReply::Acked(Box::new(answer)));
    }

    fn claims(&self, sub: SubId, name: &str, page: Option<Position>) -> AckedAnswer {
        let end = page.and_then(|from| self.see_shared(sub, |_, view| view.page_end(from, CLAIM_PIECES)));
        let next_page = end.filter(|end| *end < Position::LATEST);
        let page = page.unwrap_or(Position::EARLIEST)..next_page.unwrap_or(Position::LATEST);
        let whole = self.see_shared(sub, |shared, view| shared.whole(name, page, view));
        let Some(mut rest) = whole else { return AckedAnswer::default() };
        let mut claims = Vec::new();
        loop {
            let acked = rest.acked.take_pieces(CLAIM_PIECES);
            claims.push(Opaque(Told { acked, ..rest.clone() }.encode()));
            if rest.acked.is_empty() {
                break;
            }
        }
        let regions = self.settings.remote_regions.iter();
        let is_told = |region: &&base::RegionName| self.see_shared(sub, |shared, _| shared.tells(region)) == Some(true);
        AckedAnswer { claims, next_page, told: regions.filter(is_told).cloned().collect(), ..AckedAnswer::default() }
    }

    fn lacks(&self, sub: SubId, told: &Told) -> Lack {
        match self.see_shared(sub, |shared, view| shared.lacks(told, view)) {
            None => Lack::Subscription,
            Some(Lacking::Moved) => Lack::Seek,
            Some(Lacking::Entries { count: 0, .. }) => Lack::Nothing,
            Some(Lacking::Entries { count, first }) => {
                let name = first.and_then(|first| self.log.names.name_of(first));
                Lack::Entries { count, first: name.map(|name| (name.ledger.region(), name)) }
            }
        }
    }
}
