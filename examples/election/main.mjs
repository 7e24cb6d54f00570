// Leader election in two forms: advisory, and with a lease and a fencing token that a resource can check.
// `node main.mjs` prints:
//
//   bully election: cat, advisory
//   ann holds token 1; ben holds none
//   ben holds token 2; ann now holds none
//   the resource accepts ben's write: true; ann's delayed write: false

import { Instant } from 'quorate/patterns/base';
import { Bully, FencedResource, LeaseElection } from 'quorate/patterns/election';

const at = Instant.of;

// The bully algorithm is advisory: it avoids duplicate work, but cannot protect data.
const bully = new Bully({ self: 'cat', members: ['ann', 'ben', 'cat'], answerMs: 100, coordinatorMs: 200 });
bully.step({ kind: 'elect' }, at(0), []);
console.log(`bully election: ${bully.held(at(0))?.leader}, ${bully.held(at(0))?.safety}`);

// A minimal lease store. It grants one lease at a time, each with a higher fencing token.
const lease = { token: 0, until: 0 };
const resource = new FencedResource();
const options = { ttlMs: 10_000, marginMs: 1_000, renewMs: 3_000, retryMs: 2_000 };
const ann = new LeaseElection({ ...options, self: 'ann' });
const ben = new LeaseElection({ ...options, self: 'ben' });
const drive = (candidate, input, now) => {
  const out = [];
  candidate.step({ kind: input }, at(now), out);
  for (const effect of out) {
    if (effect.kind !== 'acquire') continue;
    const free = now >= lease.until;
    if (free) Object.assign(lease, { token: lease.token + 1, until: now + effect.ttlMs });
    const { id } = effect;
    candidate.step(free ? { kind: 'granted', id, token: lease.token } : { kind: 'refused', id }, at(now), []);
  }
};
drive(ann, 'stand', 0);
drive(ben, 'stand', 10);
const stale = ann.held(at(20));
console.log(`ann holds token ${stale?.token}; ben holds ${ben.held(at(20))?.token ?? 'none'}`);

// Ann is paused for eleven seconds and misses her renewals, so Ben takes over.
drive(ben, 'tick', 11_000);
const fresh = ben.held(at(11_000));
console.log(`ben holds token ${fresh?.token}; ann now holds ${ann.held(at(11_000))?.token ?? 'none'}`);
if (fresh !== undefined && stale !== undefined)
  console.log(
    `the resource accepts ben's write: ${resource.admit(fresh.token)}; ann's delayed write: ${resource.admit(stale.token)}`,
  );
