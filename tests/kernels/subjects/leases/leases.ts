import { Instant, type KernelSubject } from '@quorate/patterns/base';
import {
  DeadlineHeap,
  type Due,
  LeaseTable,
  type LeaseTableEffect,
  type LeaseTableInput,
  LockTable,
  type LockTableEffect,
  StateWatch,
  TimingWheel,
  type Watcher,
  WheelTimer,
} from '@quorate/patterns/leases';
import { SortedArrayMap, type Version, VersionedStore } from '@quorate/patterns/transactions';
import { type Trial, trial } from '../../trial.ts';
import { leaseSemaphore } from './lease-semaphore.ts';

const NAMES = ['a', 'b', 'c', 'd'];

/** Replicated leases, whose expiry this node tracks during the terms in which it leads. */
const leaseTable: KernelSubject<LeaseTableInput, LeaseTableEffect> = {
  open(random) {
    const kernel = new LeaseTable();
    const leases = new Map<number, { id: number; ttlMs: number }>();
    /** The earliest permitted expiry of each lease. */
    const promised = new Map<number, number>();
    let term = 0;
    let isLeader = false;
    let lastId = 0;
    const promise = (id: number, now: number): void => {
      promised.set(id, Math.max(promised.get(id) ?? 0, now + leases.get(id)!.ttlMs));
    };
    let steppedAt = 0;
    return {
      kernel,
      move(now) {
        const choice = random(6);
        const id = 1 + random(lastId + 1);
        if (!isLeader || choice === 0) {
          isLeader = !isLeader;
          term += 1;
          promised.clear();
          if (!isLeader) return { kind: 'demote' };
          for (const known of leases.keys()) promise(known, now);
          return { kind: 'promote', term, leases: [...leases.values()], extendMs: random(2_000) };
        }
        if (choice > 3) return leases.has(id) ? { kind: 'renew', id } : undefined;
        lastId += 1;
        const lease = { id: lastId, ttlMs: 1 + random(60_000) };
        leases.set(lastId, lease);
        promise(lastId, now);
        return { kind: 'granted', ...lease };
      },
      calm: (now) => {
        if (isLeader) return [];
        isLeader = true;
        term += 1;
        for (const known of leases.keys()) promise(known, now);
        return [{ kind: 'promote', term, leases: [...leases.values()], extendMs: 0 }];
      },
      isLocal: ({ kind }) => kind !== 'expire',
      answer(effect) {
        if (effect.kind === 'renewed' && leases.has(effect.id)) promise(effect.id, steppedAt);
        // Expiry goes through the replicated log, which rejects requests from an earlier term.
        if (effect.kind !== 'expire' || effect.term !== term || !isLeader) return [];
        leases.delete(effect.id);
        promised.delete(effect.id);
        return [{ kind: 'revoked', id: effect.id }];
      },
      broken(now) {
        steppedAt = now;
        if (!isLeader) return undefined;
        for (const [id, until] of promised) {
          const left = kernel.remainingMs(id, Instant.of(now));
          if (now < until && (left === undefined || left < until - now))
            return `lease ${id} has ${left} ms left, expected at least ${until - now}`;
        }
        return undefined;
      },
      unfinished: () => (leases.size === 0 ? undefined : `${leases.size} leases never expired`),
    };
  },
};

/** Owners acquire, reacquire, release and expire. The table is compared with a FIFO queue per lock. */
const lockTable: Trial = (random) => {
  const table = new LockTable();
  const out: LockTableEffect[] = [];
  const queues = new Map<string, { owner: string; mode: 'exclusive' | 'shared'; token: number }[]>();
  const lastTokens = new Map<string, number>();
  /** Returns the head of the queue if it is exclusive, otherwise the leading run of shared requests. */
  const holdersOf = (key: string) => {
    const queue = queues.get(key) ?? [];
    const end = queue.findIndex(({ mode }) => mode === 'exclusive');
    return end === 0 ? queue.slice(0, 1) : end < 0 ? queue : queue.slice(0, end);
  };
  for (let step = 0; step < 80; step++) {
    const key = `lock ${random(2)}`;
    const owner = NAMES[random(NAMES.length)]!;
    const queue = queues.get(key) ?? [];
    const choice = random(8);
    if (choice < 5) {
      const mode = random(2) === 0 ? 'exclusive' : 'shared';
      table.step({ kind: 'acquire', key, owner, mode, waits: true }, out);
      if (!queue.some((one) => one.owner === owner)) queues.set(key, [...queue, { owner, mode, token: 0 }]);
    } else {
      const isEnded = choice === 7;
      table.step(isEnded ? { kind: 'ended', owner } : { kind: 'release', key, owner }, out);
      for (const [name, before] of queues)
        if (isEnded || name === key)
          queues.set(
            name,
            before.filter((one) => one.owner !== owner),
          );
    }
    for (const name of queues.keys()) {
      const holders = holdersOf(name);
      const first = holders[0];
      const lastToken = lastTokens.get(name) ?? 0;
      for (const each of NAMES) {
        const token = table.tokenOf(name, each);
        const own = holders.find((one) => one.owner === each);
        if ((token !== undefined) !== (own !== undefined))
          return `${each} ${token === undefined ? 'does not hold' : 'holds'} ${name}, which ${holders.map((one) => one.owner)} should hold`;
        if (own === undefined || token === undefined) continue;
        if (own.token === 0 && own === first && token <= lastToken)
          return `token ${token} of ${name} is not greater than the previous token ${lastToken}`;
        if (own.token !== 0 && own.token !== token) return `the token of ${each} went from ${own.token} to ${token}`;
        own.token = token;
      }
      lastTokens.set(name, first?.token ?? lastToken);
    }
  }
  for (const owner of NAMES) table.step({ kind: 'ended', owner }, out);
  return table.size === 0 ? undefined : `${table.size} locks remain after all owners ended`;
};

interface Change extends Version<string, Change> {
  readonly revision: number;
}

class Listener {
  readonly low: string;
  readonly from: number;
  readonly heard: number[] = [];
  ended: string | undefined;
  readonly watcher: Watcher<Change>;

  constructor(watch: StateWatch<Change>, low: string, from: number, next: number) {
    this.low = low;
    this.from = from || next;
    this.watcher = watch.watch({ low, high: undefined, single: false }, from, (notice) => {
      if (this.ended !== undefined) this.ended = 'a watcher was notified after it was cancelled';
      else if (notice.kind === 'events') this.heard.push(...notice.events.map(({ revision }) => revision));
      else if (notice.kind === 'canceled') this.ended = notice.why;
    });
  }
}

/**
 * Writes, compactions and flushes in random order. Each watcher must receive every change once and in order, or be
 * cancelled as compacted.
 */
const stateWatch: Trial = (random) => {
  const store = new VersionedStore<string, Change>(new SortedArrayMap());
  const watch = new StateWatch<Change>(store, { keyOf: ({ cell }) => cell.key, noticeEventsMax: 1 + random(3) });
  const written: { readonly revision: number; readonly key: string }[] = [];
  const listeners: Listener[] = [];
  const oneOf = <T>(all: readonly T[]): T => all[random(all.length)]!;
  for (let step = 0; step < 80; step++) {
    const choice = random(8);
    if (choice < 4) {
      const cell = store.cellFor(oneOf(NAMES));
      store.write({ cell, revision: store.revision + 1, deleted: false, previous: cell.newest });
      store.commit();
      written.push({ revision: store.revision, key: cell.key });
    } else if (choice === 4) {
      store.compact(Math.max(store.compactRevision, store.revision - random(3)));
      store.prune(1 + random(100));
    } else if (choice === 5) {
      const from = random(2) * random(store.revision + 3);
      listeners.push(new Listener(watch, oneOf(NAMES), from, store.revision + 1));
    } else if (choice === 6 && listeners.length > 0) {
      const { watcher } = oneOf(listeners);
      if (random(2) === 0) watcher.pause();
      else watcher.resume();
    } else watch.flush(1 + random(5));
  }
  for (const { watcher } of listeners) watcher.resume();
  for (let flushes = 0; watch.flush(); flushes++) if (flushes > 1_000) return 'flush never ends';
  for (const { low, from, heard, ended } of listeners) {
    const due = written.filter(({ revision, key }) => revision >= from && key >= low).map(({ revision }) => revision);
    const expected = ended === undefined ? due : due.slice(0, heard.length);
    if (heard.join() !== expected.join()) return `a watcher from revision ${from} received ${heard}, expected ${due}`;
    if (ended !== undefined && ended !== 'compacted') return ended;
  }
  return undefined;
};

/** A common interface to the timer queues under test. */
interface Timers {
  start(name: number, dueAt: number): void;
  stop(name: number): void;
  takeDue(now: number): { readonly name: number } | undefined;
  deadline(): number | undefined;
}

/** Timers are started, stopped and restarted while time jumps. None may fire early or more than `lateMs` late. */
const timers =
  (open: (now: number) => Timers, lateMs: number): Trial =>
  (random) => {
    let now = random(1_000_000);
    const kept = open(now);
    const due = new Map<number, number>();
    for (let step = 0; step < 200; step++) {
      const name = random(20);
      if (random(3) > 0) {
        if (due.has(name)) kept.stop(name);
        const dueAt = now + random(2 ** random(40)) - 5;
        due.set(name, dueAt);
        kept.start(name, dueAt);
      } else if (random(2) === 0 && due.has(name)) {
        kept.stop(name);
        due.delete(name);
      } else now += random(2 ** random(40));
      for (let taken = kept.takeDue(now); taken !== undefined; taken = kept.takeDue(now)) {
        const dueAt = due.get(taken.name);
        if (dueAt === undefined) return `timer ${taken.name} fired after it was stopped`;
        if (dueAt > now) return `timer ${taken.name} fired at ${now} but is due at ${dueAt}`;
        due.delete(taken.name);
      }
      const first = Math.min(...due.values());
      if (first + lateMs <= now) return `a timer due at ${first} has not fired at ${now}`;
      const deadline = kept.deadline();
      if ((deadline ?? first) > first + lateMs) return `the deadline is ${deadline}, but a timer is due at ${first}`;
    }
    return undefined;
  };

class Named extends WheelTimer {
  readonly name: number;
  constructor(name: number) {
    super();
    this.name = name;
  }
}

const timingWheel = timers((now) => {
  const wheel = new TimingWheel<Named>(Instant.of(now));
  const all = Array.from({ length: 20 }, (_, name) => new Named(name));
  return {
    start: (name, dueAt) => wheel.start(all[name]!, Instant.of(dueAt)),
    stop: (name) => wheel.stop(all[name]!),
    takeDue: (at) => wheel.takeDue(Instant.of(at)),
    deadline: () => wheel.deadline,
  };
}, 1);

const deadlineHeap = timers(() => {
  const heap = new DeadlineHeap<Due & { readonly name: number }>();
  const all = Array.from({ length: 20 }, (_, name) => ({ name, dueAt: 0, gone: false }));
  return {
    start(name, dueAt) {
      all[name]!.dueAt = dueAt;
      heap.add(all[name]!);
    },
    stop: (name) => heap.remove(all[name]!),
    takeDue: (at) => ((heap.earliest?.dueAt ?? Number.POSITIVE_INFINITY) <= at ? heap.take() : undefined),
    deadline: () => heap.earliest?.dueAt,
  };
}, 1);

export const leases = {
  'lease table': trial(leaseTable),
  'lock table': lockTable,
  'lease semaphore': leaseSemaphore,
  'state watch': stateWatch,
  'timing wheel': timingWheel,
  'deadline heap': deadlineHeap,
};
