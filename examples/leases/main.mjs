// A lock backed by leases: its wait queue, fencing tokens, and a watch that catches up after a disconnection.
// `node main.mjs` prints:
//
//   ann has the lock, token 1
//   ben waits, behind 0 others
//   cat waits, behind 1 others
//   the watcher receives events up to revision 1: ann
//   at 10 s the lease of ann expires
//   ben has the lock, token 2
//   the printer accepts a page from ben: true; from ann, after her pause: false
//   cat has the lock, token 3
//   the watcher reconnects
//   the watcher receives events up to revision 3: ben, cat

import { Instant } from 'quorate/patterns/base';
import { FencedResource } from 'quorate/patterns/election';
import { LeaseTable, LockTable, RevisionLog, StateWatch } from 'quorate/patterns/leases';

const at = Instant.of;

/** The state that a cluster would replicate: the locks, and a log of every grant. */
const locks = new LockTable();
const changes = { revision: 0, compactRevision: -1, log: new RevisionLog() };
const watches = new StateWatch(changes, { keyOf: ({ key }) => key });

function apply(input) {
  const out = [];
  locks.step(input, out);
  for (const effect of out) {
    if (effect.kind === 'queued') console.log(`${effect.owner} waits, behind ${effect.ahead} others`);
    if (effect.kind !== 'granted') continue;
    changes.revision += 1;
    changes.log.append({ revision: changes.revision, key: effect.key, holder: effect.owner });
    console.log(`${effect.owner} has the lock, token ${effect.token}`);
  }
}

const watcher = watches.watch({ low: 'printer', high: undefined, single: true }, 0, (notice) => {
  if (notice.kind !== 'events') return;
  console.log(
    `the watcher receives events up to revision ${notice.revision}: ${notice.events.map(({ holder }) => holder).join(', ')}`,
  );
});
watches.flush();

// Three workers, each with a ten-second lease.
const workers = ['ann', 'ben', 'cat'];
const leases = new LeaseTable();
leases.step(
  { kind: 'promote', term: 1, leases: workers.map((_, id) => ({ id, ttlMs: 10_000 })), extendMs: 0 },
  at(0),
  [],
);
for (const owner of workers) apply({ kind: 'acquire', key: 'printer', owner, mode: 'exclusive', waits: true });
watches.flush();

// The watcher disconnects. Ben and Cat renew their leases, but Ann is paused in the middle of a job.
watcher.pause();
const printer = new FencedResource();
const anns = locks.tokenOf('printer', 'ann');
for (const id of [1, 2]) leases.step({ kind: 'renew', id }, at(8_000), []);
const due = [];
leases.step({ kind: 'tick' }, at(10_000), due);
for (const effect of due)
  if (effect.kind === 'expire') {
    console.log(`at 10 s the lease of ${workers[effect.id]} expires`);
    apply({ kind: 'ended', owner: workers[effect.id] });
  }
const bens = locks.tokenOf('printer', 'ben');
if (anns !== undefined && bens !== undefined)
  console.log(
    `the printer accepts a page from ben: ${printer.admit(bens)}; from ann, after her pause: ${printer.admit(anns)}`,
  );
apply({ kind: 'release', key: 'printer', owner: 'ben' });

watches.flush();
console.log('the watcher reconnects');
watcher.resume();
while (watches.flush()) {}
