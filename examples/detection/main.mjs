// Failure detection for a silent peer: a fixed timeout, phi accrual and a SWIM probe, and the effect of a local stall.
// `node main.mjs` prints:
//
//   silent for 1000 ms: phi 0.3, the timeout is pending
//   silent for 1500 ms: phi 4.6, the timeout is pending
//   silent for 2500 ms: phi 58.6, the timeout is pending
//   silent for 60000 ms: phi 3067062.8, the timeout has expired
//   after a stall is taken into account: phi 0.3
//   the probe: ping, ping-req, ping-req, verdict
//   a stale report that ben is alive: known
//   ben announces its restart: changed

import { Instant } from 'quorate/patterns/base';
import { MembershipTable, PhiAccrualDetector, Probe, TimeoutDetector } from 'quorate/patterns/detection';

const at = Instant.of;

// Heartbeats arrive about once per second, and then stop.
const timeout = new TimeoutDetector(3000);
const phi = new PhiAccrualDetector({ threshold: 8 });
let now = 0;
for (const interval of [0, 980, 1040, 1010, 960, 1020, 990]) {
  now += interval;
  timeout.heartbeat(at(now));
  phi.heartbeat(at(now));
}
for (const silence of [1000, 1500, 2500, 60_000]) {
  const when = at(now + silence);
  const verdict = timeout.available(when) ? 'is pending' : 'has expired';
  console.log(`silent for ${silence} ms: phi ${phi.suspicion(when).toFixed(1)}, the timeout ${verdict}`);
}

// Report that our own event loop was blocked for 59 of those 60 seconds, so the silence is not the peer's fault.
phi.stalled(59_000, at(now + 60_000));
console.log(`after a stall is taken into account: phi ${phi.suspicion(at(now + 60_000)).toFixed(1)}`);

// A SWIM probe asks other members to ping the target before it reaches a verdict.
const probe = new Probe({ directTimeoutMs: 200, periodMs: 1000 });
const out = [];
probe.step({ kind: 'probe', seq: 1, target: 'ben', relays: ['cat', 'dan'] }, at(0), out);
while (probe.deadline !== undefined) probe.step({ kind: 'tick' }, probe.deadline, out);
console.log(`the probe: ${out.map((effect) => effect.kind).join(', ')}`);

// A stale "alive" message cannot override "dead", but a restart with a higher epoch can.
const members = new MembershipTable();
members.observe('ben', { epoch: 1, sequence: 4, rank: 'dead' });
console.log(`a stale report that ben is alive: ${members.observe('ben', { epoch: 1, sequence: 3, rank: 'alive' })}`);
console.log(`ben announces its restart: ${members.observe('ben', { epoch: 2, sequence: 0, rank: 'alive' })}`);
