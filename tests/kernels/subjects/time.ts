import type { Instant, Kernel, KernelSubject } from '@quorate/patterns/base';
import {
  type CausalOrder,
  ClockBoundWait,
  type ClockBoundWaitEffect,
  type ClockBoundWaitInput,
  type ClockUncertainty,
  compareHybrid,
  DotContext,
  type DotReservation,
  DotSource,
  type DotSourceEffect,
  type DotSourceInput,
  GenerationClock,
  type GenerationEffect,
  type GenerationInput,
  HybridClock,
  type HybridTimestamp,
  IntervalTreeClock,
  VectorClock,
} from '@quorate/patterns/time';
import { type Trial, trial } from '../trial.ts';

/** The true time at monotonic time 0. */
const WALL = 1_700_000_000_000;

/** The kernel with a wall clock whose error is within a 100 ms bound. The bound is sometimes unavailable. */
class Waiter implements Kernel<ClockBoundWaitInput, ClockBoundWaitEffect> {
  readonly #wait = new ClockBoundWait({ maxWaitMs: 500 });
  errorMs = 0;
  isKnown = true;

  get deadline(): Instant | undefined {
    return this.#wait.deadline;
  }

  step(input: ClockBoundWaitInput, now: Instant, out: ClockBoundWaitEffect[]): void {
    const wallMs = WALL + now + this.errorMs;
    const uncertainty: ClockUncertainty = this.isKnown
      ? { kind: 'bounded', earliestMs: wallMs - 100, latestMs: wallMs + 100 }
      : { kind: 'unknown', why: 'expired' };
    this.#wait.step(input, uncertainty, now, out);
  }
}

const clockBoundWait: KernelSubject<ClockBoundWaitInput, ClockBoundWaitEffect> = {
  open(random) {
    const kernel = new Waiter();
    const waits = new Map<number, number>();
    let lastId = 0;
    let violation: string | undefined;
    return {
      kernel,
      move(now) {
        kernel.errorMs = random(200) - 100;
        kernel.isKnown = random(4) > 0;
        lastId += 1;
        waits.set(lastId, WALL + now + random(400) - 100);
        return { kind: 'wait', id: lastId, timestampMs: waits.get(lastId)! };
      },
      isLocal: () => true,
      answer({ kind, id }, now) {
        const timestampMs = waits.get(id);
        if (timestampMs === undefined) violation = `${id} is answered twice`;
        else if (kind === 'released' && timestampMs >= WALL + now)
          violation = `a wait for ${timestampMs} was released early, at ${WALL + now}`;
        waits.delete(id);
        return [];
      },
      broken: () => violation,
      unfinished: () => (waits.size === 0 ? undefined : `${waits.size} waits did not complete`),
    };
  },
};

/** Nodes with jumping wall clocks exchange timestamps, and restart from their persisted upper bound. */
const hybridClock: Trial = (random) => {
  const open = (persistedBoundMs: number) => new HybridClock({ maxOffsetMs: 500, reserveMs: 200, persistedBoundMs });
  const nodes = Array.from({ length: 3 }, () => ({
    clock: open(0),
    boundMs: 0,
    offsetMs: 0,
    last: undefined as HybridTimestamp | undefined,
  }));
  const sent: HybridTimestamp[] = [];
  let given = 0;
  for (let step = 0, now = WALL; step < 200; step++, now += random(100)) {
    const node = nodes[random(nodes.length)]!;
    if (random(8) === 0) node.offsetMs = random(400) - 200;
    if (random(20) === 0) node.clock = open(node.boundMs);
    const wallMs = now + node.offsetMs;
    const wanted = node.clock.wantedBoundMs(wallMs);
    if (wanted !== undefined && random(4) > 0) {
      node.boundMs = Math.max(node.boundMs, wanted);
      node.clock.persisted(wanted);
    }
    const remote = random(2) === 0 ? sent[random(sent.length)] : undefined;
    const at = remote === undefined ? node.clock.tick(wallMs) : node.clock.receive(remote, wallMs);
    if (at.kind === 'refused') continue;
    given += 1;
    for (const before of [node.last, remote])
      if (before !== undefined && compareHybrid(at, before) <= 0)
        return `${JSON.stringify(at)} is not greater than the earlier timestamp ${JSON.stringify(before)}`;
    if (at.wallMs > now + 1_000) return `a timestamp is ${at.wallMs - now} ms ahead of the true time`;
    node.last = at;
    sent.push(at);
  }
  return given > 50 ? undefined : `only ${given} of 200 timestamps were issued`;
};

/** Adapts a kernel without timers to the `Kernel` interface. Replace `current` to simulate a restart. */
class Restarting<I, E> implements Kernel<I, E> {
  readonly deadline = undefined;
  current: { step(input: I, out: E[]): void };

  constructor(current: { step(input: I, out: E[]): void }) {
    this.current = current;
  }

  step(input: I, _now: Instant, out: E[]): void {
    this.current.step(input, out);
  }
}

const dotSource: KernelSubject<DotSourceInput, DotSourceEffect> = {
  open(random) {
    const disk: { stored: DotReservation } = { stored: { epoch: 1, limit: 0 } };
    const open = (): DotSource => new DotSource({ node: 'a', reserveCount: 4 });
    let source = open();
    const kernel = new Restarting<DotSourceInput, DotSourceEffect>(source);
    const used = new Set<string>();
    let isOpen = false;
    let violation: string | undefined;
    const use = (): boolean => {
      const effects: DotSourceEffect[] = [];
      const dot = source.next(effects);
      for (const { reservation } of effects) {
        disk.stored = later(disk.stored, reservation);
        source.step({ kind: 'persisted', reservation }, []);
      }
      if (dot === undefined) return false;
      const name = `${dot.actor} ${dot.counter}`;
      if (used.has(name)) violation = `dot ${name} was issued twice`;
      used.add(name);
      return true;
    };
    return {
      kernel,
      move() {
        if (!isOpen) {
          isOpen = true;
          return random(4) > 0
            ? { kind: 'opened', stored: disk.stored }
            : { kind: 'lost', epoch: disk.stored.epoch + 1 };
        }
        if (random(4) > 0) use();
        else {
          source = open();
          kernel.current = source;
          isOpen = false;
        }
        return undefined;
      },
      isLocal: () => true,
      answer({ reservation }) {
        disk.stored = later(disk.stored, reservation);
        return [{ kind: 'persisted', reservation }];
      },
      calm: () => (isOpen ? [] : [{ kind: 'opened', stored: disk.stored }]),
      broken: () => violation,
      unfinished: () => (use() || use() ? violation : 'no dots are issued'),
    };
  },
};

const later = (a: DotReservation, b: DotReservation): DotReservation =>
  b.epoch > a.epoch || (b.epoch === a.epoch && b.limit > a.limit) ? b : a;

/** Requests with older, equal and newer generations, while disk writes are delayed. */
const generationClock: KernelSubject<GenerationInput, GenerationEffect> = {
  tick: { kind: 'stand' },
  open(random) {
    let clock = new GenerationClock();
    const kernel = new Restarting<GenerationInput, GenerationEffect>(clock);
    let durable = 0;
    let accepted = 0;
    let lastId = 0;
    const open = new Set<number>();
    let violation: string | undefined;
    return {
      kernel,
      move() {
        const choice = random(8);
        if (choice === 0) {
          clock = new GenerationClock(durable);
          kernel.current = clock;
          open.clear();
          return undefined;
        }
        if (choice < 3) return { kind: 'stand' };
        lastId += 1;
        open.add(lastId);
        return { kind: 'seen', id: lastId, generation: Math.max(0, clock.generation + random(4) - 2) };
      },
      calm: () => [{ kind: 'stand' }],
      isLocal: ({ kind }) => kind !== 'canvass',
      answer(effect) {
        const { generation } = effect;
        if (effect.kind === 'persist') {
          durable = Math.max(durable, generation);
          return [{ kind: 'persisted', generation }];
        }
        if (effect.kind === 'canvass') return [{ kind: 'won', generation }];
        if (effect.kind === 'accepted') {
          if (generation > durable)
            violation = `generation ${generation} was accepted while only ${durable} is durable`;
          if (generation < accepted) violation = `${generation} is accepted after ${accepted}`;
          accepted = generation;
        }
        if (effect.kind === 'accepted' || effect.kind === 'refused') open.delete(effect.id);
        return [];
      },
      broken: () => violation,
      unfinished: () =>
        open.size > 0
          ? `${open.size} requests did not complete`
          : clock.role === 'leading'
            ? undefined
            : `the role is ${clock.role}, expected leading`,
    };
  },
};

/** The operations of a causal clock. */
interface Causal<C> {
  event(clock: C, replica: number): C;
  merge(clock: C, other: C): C;
  compare(clock: C, other: C): CausalOrder;
}

/**
 * Three replicas record events and exchange messages. Clock comparisons must match the sets of events that each has
 * seen.
 */
const causalClockTrial =
  <C>(first: readonly C[], { event, merge, compare }: Causal<C>): Trial =>
  (random) => {
    const replicas = first.map((clock) => ({ clock, heard: new Set<number>() }));
    const sent = replicas.map(({ clock, heard }) => ({ clock, heard: new Set(heard) }));
    for (let step = 1; step <= 40; step++) {
      const at = random(replicas.length);
      const replica = replicas[at]!;
      const message = sent[random(sent.length)]!;
      if (random(2) === 0) {
        replica.clock = event(replica.clock, at);
        replica.heard.add(step);
      } else {
        replica.clock = merge(replica.clock, message.clock);
        for (const one of message.heard) replica.heard.add(one);
      }
      const isBelow = (a: ReadonlySet<number>, b: ReadonlySet<number>): boolean => [...a].every((one) => b.has(one));
      const [below, above] = [isBelow(replica.heard, message.heard), isBelow(message.heard, replica.heard)];
      const expected = below && above ? 'equal' : below ? 'before' : above ? 'after' : 'concurrent';
      const order = compare(replica.clock, message.clock);
      if (order !== expected)
        return `${replica.clock} compared with ${message.clock} is ${order}, expected ${expected}`;
      sent.push({ clock: replica.clock, heard: new Set(replica.heard) });
    }
    return undefined;
  };

const NAMES = ['a', 'b', 'c'];
const [left, right] = IntervalTreeClock.seed.fork();

export const time = {
  'clock-bound wait': trial(clockBoundWait),
  'hybrid clock': hybridClock,
  'dot source': trial(dotSource),
  'generation clock': trial(generationClock),
  'vector clock': causalClockTrial(
    NAMES.map(() => VectorClock.empty),
    {
      event: (clock, replica) => clock.advance(NAMES[replica]!),
      merge: (clock, other) => clock.merge(other),
      compare: (clock, other) => clock.compare(other),
    },
  ),
  'interval tree clock': causalClockTrial([left, ...right.fork()], {
    event: (clock) => clock.event(),
    merge: (clock, other) => clock.join(other.peek()),
    compare: (clock, other) => clock.compare(other),
  }),
  'dot context': causalClockTrial(
    NAMES.map(() => DotContext.empty),
    {
      event(context, replica) {
        const { actor, counter } = context.next(NAMES[replica]!);
        return context.add(actor, counter);
      },
      merge: (context, other) => context.merge(other),
      compare(context, other) {
        if (context.equals(other)) return 'equal';
        return context.includes(other) ? 'after' : other.includes(context) ? 'before' : 'concurrent';
      },
    },
  ),
};
