import { type Instant, type Kernel, type KernelSubject, WallTime } from '@quorate/patterns/base';
import {
  KsuidGenerator,
  Snowflake,
  snowflakeParts,
  UlidGenerator,
  UuidV7Generator,
  WorkerIdLease,
  type WorkerIdLeaseEffect,
  type WorkerIdLeaseInput,
} from '@quorate/patterns/ids';
import { type Trial, trial } from '../trial.ts';

/** The wall time at monotonic time 0. */
const WALL = 1_700_000_000_000;
const TTL_MS = 30_000;
const WORKERS = 2;

/** `sentAt` is when the request was sent, as recorded by the driver. */
type Asked = WorkerIdLeaseEffect & { readonly sentAt: Instant };

/** The kernel with a driver that supplies the wall time. */
class Worker implements Kernel<WorkerIdLeaseInput, Asked> {
  readonly lease = new WorkerIdLease({ workers: WORKERS, first: 0, ttlMs: TTL_MS });

  get deadline(): Instant | undefined {
    return this.lease.deadline;
  }

  step(input: WorkerIdLeaseInput, now: Instant, out: Asked[]): void {
    const effects: WorkerIdLeaseEffect[] = [];
    const wall = WallTime.of(WALL + now);
    this.lease.step(input.kind === 'tick' || input.kind === 'taken' ? { ...input, wall } : input, now, effects);
    for (const effect of effects) out.push({ ...effect, sentAt: now });
  }
}

/** Two worker IDs, which other processes sometimes claim. With `echoesSentAt`, responses identify their request. */
const workerIdLease = (echoesSentAt: boolean): KernelSubject<WorkerIdLeaseInput, Asked> => ({
  repeats: echoesSentAt,
  open(random) {
    const kernel = new Worker();
    const rows = Array.from({ length: WORKERS }, () => ({ token: 0, until: 0, reserved: 0 }));
    /** For each worker ID, the latest timestamp used in an ID and the token it was issued under. */
    const used = rows.map(() => ({ token: 0, time: 0 }));
    let token = 0;
    let isStarted = false;
    const claim = (worker: number, now: number, ttlMs: number, reserved: number): number => {
      const notBefore = rows[worker]!.reserved;
      token += 1;
      rows[worker] = { token, until: now + ttlMs, reserved: Math.max(notBefore, reserved) };
      return notBefore;
    };
    return {
      kernel,
      move(now) {
        const worker = random(WORKERS);
        const row = rows[worker]!;
        const wall = WallTime.of(WALL + now);
        if (random(3) === 0 && now >= row.until) {
          claim(worker, now, random(2 * TTL_MS), wall + 2 * TTL_MS);
          used[worker] = { token, time: wall + random(2 * TTL_MS) };
        }
        if (isStarted && random(16) > 0) return random(4) === 0 ? { kind: 'error' } : undefined;
        isStarted = !isStarted;
        const own = kernel.lease.grant(now as Instant);
        return isStarted ? { kind: 'start', wall } : { kind: 'stop', used: own?.notAfter ?? wall };
      },
      answer(effect, now) {
        if (effect.kind === 'lose' || effect.kind === 'exhausted') return [];
        const { worker } = effect;
        const row = rows[worker]!;
        if (effect.kind === 'claim') {
          if (now < row.until) return [{ kind: 'taken', worker, wall: WallTime.of(WALL + now) }];
          const notBefore = claim(worker, now, effect.ttlMs, effect.reservedUntil);
          const claimed = { kind: 'claimed', worker, fencingToken: token, notBefore: WallTime.of(notBefore) } as const;
          return [echoesSentAt ? { ...claimed, sentAt: effect.sentAt } : claimed];
        }
        const { fencingToken } = effect;
        if (fencingToken !== row.token || now >= row.until) return [{ kind: 'lost', fencingToken }];
        if (effect.kind === 'release') {
          rows[worker] = { ...row, until: now, reserved: effect.reservedUntil };
          return [];
        }
        rows[worker] = { ...row, until: now + TTL_MS, reserved: Math.max(row.reserved, effect.reservedUntil) };
        return [{ kind: 'renewed', fencingToken, ...(echoesSentAt && { sentAt: effect.sentAt }) }];
      },
      broken(now) {
        const grant = kernel.lease.grant(now as Instant);
        if (grant === undefined) return undefined;
        const { worker, fencingToken, notBefore = 0, notAfter } = grant;
        const row = rows[worker]!;
        if (row.token !== fencingToken || now >= row.until)
          return `worker ID ${worker} is used with token ${fencingToken} after it expired or was reassigned (token ${row.token})`;
        const before = used[worker]!;
        if (before.token !== fencingToken && notBefore < before.time)
          return `worker ID ${worker} may issue IDs from ${notBefore}, but its previous holder used it until ${before.time}`;
        if (notAfter > row.reserved)
          return `IDs may be issued until ${notAfter}, but the reservation ends at ${row.reserved}`;
        // Assume the worst case: a generator that borrows future timestamps uses the whole reservation.
        used[worker] = { token: fencingToken, time: notAfter };
        return undefined;
      },
      unfinished: (now) =>
        isStarted && kernel.lease.grant(now as Instant) === undefined ? 'no worker ID was acquired' : undefined,
    };
  },
});

/** Returns the next ID as sortable text, or undefined if none can be issued at this time. */
type Next = (now: WallTime) => string | undefined;

/**
 * Generates IDs while the clock stalls, advances and steps back. An invalid time must be rejected with an error that
 * names `now`.
 */
const generator =
  (open: (fill: (target: Uint8Array) => void) => Next, isSorted = true): Trial =>
  (random) => {
    const next = open((target) => {
      for (let at = 0; at < target.length; at++) target[at] = random(256);
    });
    const made = new Set<string>();
    let last = '';
    let now = WALL;
    for (let tries = 0; tries < 100; tries++) {
      if (random(4) === 0) now += random(2_000) - 900;
      if (random(8) === 0) {
        try {
          return `generated ${next(WallTime.of([Number.NaN, Number.POSITIVE_INFINITY, -1, 1e300][random(4)]!))} at an invalid time`;
        } catch (error) {
          if (!String(error).includes('now')) return `the error does not name the argument now: ${error}`;
        }
      }
      const id = next(WallTime.of(now));
      if (id === undefined) continue;
      if (made.has(id)) return `generated ${id} twice`;
      if (isSorted && id <= last) return `generated ${id} after ${last}`;
      made.add(id);
      last = id;
    }
    return made.size > 20 ? undefined : `generated only ${made.size} of 100 IDs`;
  };

export const ids = {
  'worker id lease': trial(workerIdLease(true)),
  'worker id lease, responses without sentAt': trial(workerIdLease(false)),
  snowflake: generator(() => {
    const snowflake = new Snowflake({ worker: 7, clock: { kind: 'borrow', maxMs: 60_000 } });
    return (now) => {
      const id = snowflake.next(now);
      if (id.kind !== 'id') return undefined;
      const { time, sequence } = snowflakeParts(id);
      return `${time} ${String(sequence).padStart(4, '0')}`;
    };
  }),
  'uuid v7': generator((random) => {
    const uuids = new UuidV7Generator({ random, backMaxMs: 1e6 });
    return (now) => uuids.next(now);
  }),
  ulid: generator((random) => {
    const ulids = new UlidGenerator({ random, backMaxMs: 1e6 });
    return (now) => ulids.next(now);
  }),
  ksuid: generator((random) => {
    const ksuids = new KsuidGenerator({ random });
    return (now) => ksuids.next(now);
  }, false),
};
