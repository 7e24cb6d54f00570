// Four kinds of time-ordered IDs, and a leased Snowflake worker ID.
// `node main.mjs` prints:
//
//   ULID      …
//             …
//   UUIDv7    …
//   KSUID     …
//   Snowflake must wait 3 ms: the worker ID's previous holder may have used these timestamps
//   Snowflake … of worker 1

import { Instant, WallTime } from 'quorate/patterns/base';
import {
  KsuidGenerator,
  Snowflake,
  snowflakeParts,
  UlidGenerator,
  UuidV7Generator,
  WorkerIdLease,
} from 'quorate/patterns/ids';

const random = (target) => crypto.getRandomValues(target);
const now = WallTime.of(Date.now());

const ulids = new UlidGenerator({ random });
console.log(`ULID      ${ulids.next(now)}`);
console.log(`          ${ulids.next(now)}`);
console.log(`UUIDv7    ${new UuidV7Generator({ random }).next(now)}`);
console.log(`KSUID     ${new KsuidGenerator({ random }).next(now)}`);

// Lease a Snowflake worker ID from a simulated registry. ID 0 is in use, and the previous holder of ID 1 reserved
// timestamps up to 3 ms from now.
const lease = new WorkerIdLease({ workers: 1024, first: 0, ttlMs: 10_000 });
const effects = [];
lease.step({ kind: 'start', wall: now }, Instant.of(0), effects);
for (let effect = effects.shift(); effect?.kind === 'claim'; effect = effects.shift()) {
  const { worker } = effect;
  if (worker === 0) lease.step({ kind: 'taken', worker, wall: now }, Instant.of(1), effects);
  else
    lease.step({ kind: 'claimed', worker, fencingToken: 1, notBefore: WallTime.of(now + 3) }, Instant.of(2), effects);
}
const { worker, notBefore, notAfter } = lease.grant(Instant.of(3));
const snowflake = new Snowflake({ worker, notAfter, ...(notBefore === undefined ? {} : { notBefore }) });
const early = snowflake.next(now);
if (early.kind === 'wait')
  console.log(`Snowflake must wait ${early.ms} ms: the worker ID's previous holder may have used these timestamps`);
const id = snowflake.next(WallTime.of(now + 4));
if (id.kind === 'id') console.log(`Snowflake ${id} of worker ${snowflakeParts(id).worker}`);
