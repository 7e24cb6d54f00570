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
import { type Trial, trial } from '../trial.ts';
import { leaseSemaphore } from './lease-semaphore.ts';

const NAMES = ['a', 'b', 'c', 'd'];

/** The leases of a replicated state, kept by this node in some terms. */
const leaseTable: KernelSubject<LeaseTableInput, LeaseTableEffect> = {
  open(random) {
    const kernel = new LeaseTable();
    const leases = new Map<number, { id: number; ttlMs: number }>();
    /** Until when each lease lives at least. */
    const promised = new Map<number, number>();
    let term = 0;
    let isKeeper = false;
    let lastId = 0;
    const promise = (id: number, now: number): void => {
      promised.set(id, Math.max(promised.get(id) ?? 0, now + leases.get(id)!.ttlMs));
    };
    let steppedAt = 0;
    return {
      kernel,
      move(now) {
        const fate = random(6);
        const id = 1 + random(lastId + 1);
        if (!isKeeper || fate === 0) {
          isKeeper = !isKeeper;
          term += 1;
          promised.clear();
          if (!isKeeper) return { kind: 'demote' };
          for (const known of leases.keys()) promise(known, now);
          return { kind: 'promote', term, leases: [...leases.values()], extendMs: random(2_000) };
        }
        if (fate > 3) return leases.has(id) ? { kind: 'renew', id } : undefined;
        lastId += 1;
        const lease = { id: lastId, ttlMs: 1 + random(60_000) };
        leases.set(lastId, lease);
        promise(lastId, now);
        return { kind: 'granted', ...lease };
      },
      calm: (now) => {
        if (isKeeper) return [];
        isKeeper = true;
        term += 1;
        for (const known of leases.keys()) promise(known, now);
        return [{ kind: 'promote', term, leases: [...leases.values()], extendMs: 0 }];
      },
      isLocal: ({ kind }) => kind !== 'expire',
      answer(effect) {
        if (effect.kind === 'renewed' && leases.has(effect.id)) promise(effect.id, steppedAt);
        // What it asks for goes through the log, which knows the term.
        if (effect.kind !== 'expire' || effect.term !== term || !isKeeper) return [];
        leases.delete(effect.id);
        promised.delete(effect.id);
        return [{ kind: 'revoked', id: effect.id }];
      },
      broken(now) {
        steppedAt = now;
        if (!isKeeper) return undefined;
        for (const [id, until] of promised) {
          const left = kernel.remainingMs(id, Instant.of(now));
          if (now < until && (left === undefined || left < until - now))
            return `lease ${id} has ${left} ms left of ${until - now}`;
        }
        return undefined;
      },
      unfinished: () => (leases.size === 0 ? undefined : `${leases.size} leases have not ended`),
    };
  },
};

/** Owners that ask, ask again, give back and end, against a list of who came first. */
const lockTable: Trial = (random) => {
  const table = new LockTable();
  const out: LockTableEffect[] = [];
  const queues = new Map<string, { owner: string; mode: 'exclusive' | 'shared'; token: number }[]>();
  const lastTokens = new Map<string, number>();
  /** The first, and if he shares all behind him that do, too. */
  const holdersOf = (key: string) => {
    const queue = queues.get(key) ?? [];
    const end = queue.findIndex(({ mode }) => mode === 'exclusive');
    return end === 0 ? queue.slice(0, 1) : end < 0 ? queue : queue.slice(0, end);
  };
  for (let step = 0; step < 80; step++) {
    const key = `lock ${random(2)}`;
    const owner = NAMES[random(NAMES.length)]!;
    const queue = queues.get(key) ?? [];
    const fate = random(8);
    if (fate < 5) {
      const mode = random(2) === 0 ? 'exclusive' : 'shared';
      table.step({ kind: 'acquire', key, owner, mode, waits: true }, out);
      if (!queue.some((one) => one.owner === owner)) queues.set(key, [...queue, { owner, mode, token: 0 }]);
    } else {
      const isEnded = fate === 7;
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
          return `token ${token} of ${name} comes after ${lastToken}`;
        if (own.token !== 0 && own.token !== token) return `the token of ${each} went from ${own.token} to ${token}`;
        own.token = token;
      }
      lastTokens.set(name, first?.token ?? lastToken);
    }
  }
  for (const owner of NAMES) table.step({ kind: 'ended', owner }, out);
  return table.size === 0 ? undefined : `${table.size} locks are held by nobody`;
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
      if (this.ended !== undefined) this.ended = 'it hears something after its end';
      else if (notice.kind === 'events') this.heard.push(...notice.events.map(({ revision }) => revision));
      else if (notice.kind === 'canceled') this.ended = notice.why;
    });
  }
}

/** Watchers of a store that is written, compacted and flushed in any order: each hears every change once and in order, or that some are gone. */
const stateWatch: Trial = (random) => {
  const store = new VersionedStore<string, Change>(new SortedArrayMap());
  const watch = new StateWatch<Change>(store, { keyOf: ({ cell }) => cell.key, noticeEventsMax: 1 + random(3) });
  const written: { readonly revision: number; readonly key: string }[] = [];
  const listeners: Listener[] = [];
  const oneOf = <T>(all: readonly T[]): T => all[random(all.length)]!;
  for (let step = 0; step < 80; step++) {
    const fate = random(8);
    if (fate < 4) {
      const cell = store.cellFor(oneOf(NAMES));
      store.write({ cell, revision: store.revision + 1, deleted: false, previous: cell.newest });
      store.commit();
      written.push({ revision: store.revision, key: cell.key });
    } else if (fate === 4) {
      store.compact(Math.max(store.compactRevision, store.revision - random(3)));
      store.prune(1 + random(100));
    } else if (fate === 5) {
      const from = random(2) * random(store.revision + 3);
      listeners.push(new Listener(watch, oneOf(NAMES), from, store.revision + 1));
    } else if (fate === 6 && listeners.length > 0) {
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
    if (heard.join() !== expected.join()) return `from ${from} on it heard ${heard}, not ${due}`;
    if (ended !== undefined && ended !== 'compacted') return ended;
  }
  return undefined;
};

/** What keeps timers, by what it is asked. */
interface Timers {
  start(name: number, dueAt: number): void;
  stop(name: number): void;
  takeDue(now: number): { readonly name: number } | undefined;
  deadline(): number | undefined;
}

/** Timers that are started, stopped and started again, while time jumps: none too early, none forgotten. `lateMs`: how late one may be. */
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
        if (dueAt === undefined) return `timer ${taken.name} comes, and was stopped`;
        if (dueAt > now) return `timer ${taken.name} comes at ${now}, due at ${dueAt}`;
        due.delete(taken.name);
      }
      const first = Math.min(...due.values());
      if (first + lateMs <= now) return `at ${now} a timer that was due at ${first} has not come`;
      const deadline = kept.deadline();
      if ((deadline ?? first) > first + lateMs) return `the deadline is ${deadline}, and ${first} is due`;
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
