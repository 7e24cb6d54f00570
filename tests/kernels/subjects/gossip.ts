import { Instant, type Kernel, type KernelSubject } from '@quorate/patterns/base';
import {
  AntiEntropy,
  type AntiEntropyEffect,
  type AntiEntropyInput,
  Plumtree,
  type PlumtreeEffect,
  type PlumtreeInput,
  PushSum,
  pushSumStart,
  type RumourEffect,
  type RumourInput,
  RumourMonger,
} from '@quorate/patterns/gossip';
import { type AtMember, type FromMember, Group, injectFault, Network } from '../group.ts';
import { type Trial, trial } from '../trial.ts';

const NAMES = ['a', 'b', 'c', 'd'];
const TICK = { input: { kind: 'tick' } } as const;

type Random = (bound: number) => number;

const fraction = (random: Random) => () => random(2 ** 20) / 2 ** 20;
const oneOf = <T>(random: Random, all: readonly T[]): T => all[random(all.length)]!;

/** A gossip protocol to test under partitions and pauses. `ask` generates an application request for one member. */
interface GossipCase<I, E> {
  readonly members: ReadonlyMap<string, Kernel<I, E>>;
  ask(now: number): AtMember<I>;
  /** Inputs to send after the faults end. */
  readonly last?: (now: number) => readonly AtMember<I>[];
  readonly unfinished: () => string | undefined;
  /** Checks an effect addressed to the application. Returns a description of any violation. */
  readonly check?: (member: string, effect: E) => string | undefined;
}

type Sent = { readonly kind: string; readonly to?: string; readonly message?: unknown };

const spread = <I extends object, E extends Sent>(
  open: (random: Random) => GossipCase<I, E>,
): KernelSubject<AtMember<I>, FromMember<E>> => ({
  tick: TICK as unknown as AtMember<I>,
  calmMs: 60_000,
  open(random) {
    const testCase = open(random);
    const group = new Group<I, E>(TICK.input as unknown as I);
    const network = new Network();
    let violation: string | undefined;
    for (const [name, member] of testCase.members) group.add(name, member);
    return {
      kernel: group,
      move(now) {
        if (random(2) === 0) return testCase.ask(now);
        injectFault(group, network, NAMES, now, random);
        return undefined;
      },
      calm(now) {
        group.resume(now);
        network.heal();
        return testCase.last?.(now) ?? [];
      },
      isLocal: ({ effect }) => effect.kind !== 'send',
      answer({ from, effect }) {
        const { to, message } = effect;
        if (to === undefined) violation ??= testCase.check?.(from, effect);
        else if (network.connects(from, to)) return [{ to, input: { kind: 'message', from, message } as unknown as I }];
        return [];
      },
      broken: () => violation,
      unfinished: testCase.unfinished,
    };
  },
});

const antiEntropy = spread<AntiEntropyInput<string>, AntiEntropyEffect<string>>((random) => {
  const mode = oneOf(random, ['push', 'pull', 'push-pull'] as const);
  const options = { members: NAMES, random: fraction(random), intervalMs: 1_000, mode, maxEntries: 3 };
  const members = new Map(
    NAMES.map((self) => [self, new AntiEntropy<string>({ self, ...options }, Instant.of(0))] as const),
  );
  const newest = new Map<string, number>();
  let version = 0;
  return {
    members,
    ask() {
      version += 1;
      const key = `key ${random(8)}`;
      newest.set(key, version);
      return { to: oneOf(random, NAMES), input: { kind: 'put', entry: { key, version, value: `${version}` } } };
    },
    unfinished() {
      for (const [name, member] of members)
        for (const [key, latest] of newest)
          if (member.get(key)?.version !== latest)
            return `${name} has version ${member.get(key)?.version} of ${key}, not ${latest}`;
      return undefined;
    },
  };
});

/** Each member must report a rumour only once, and must eventually stop spreading it. */
const rumour = spread<RumourInput<number>, RumourEffect<number>>((random) => {
  const options = { members: NAMES, random: fraction(random), intervalMs: 1_000, feedback: random(2) === 0 };
  const members = new Map(
    NAMES.map((self) => [self, new RumourMonger<number>({ self, ...options }, Instant.of(0))] as const),
  );
  const heard = new Set<string>();
  let rumours = 0;
  return {
    members,
    ask() {
      rumours += 1;
      const to = oneOf(random, NAMES);
      heard.add(`${to} of ${rumours}`);
      return { to, input: { kind: 'spread', rumour: { id: `${rumours}`, body: rumours } } };
    },
    check(name, effect) {
      if (effect.kind !== 'heard') return undefined;
      const news = `${name} of ${effect.rumour.id}`;
      if (heard.has(news)) return `a rumour was reported twice: ${news}`;
      heard.add(news);
      return undefined;
    },
    unfinished() {
      for (const [name, { hot }] of members) if (hot > 0) return `${name} still spreads ${hot} rumours`;
      return undefined;
    },
  };
});

/** A full mesh. Whatever shape the faults leave the tree in, a later broadcast must reach every member exactly once. */
const plumtree = spread<PlumtreeInput<number>, PlumtreeEffect<number>>((random) => {
  const members = new Map(
    NAMES.map((self) => [self, new Plumtree<number>({ graftAfterMs: 200, regraftAfterMs: 100 })] as const),
  );
  for (const [name, member] of members)
    for (const peer of NAMES) if (peer !== name) member.step({ kind: 'peer-up', peer }, Instant.of(0), []);
  const delivered = new Set<string>();
  let bodies = 0;
  const broadcast = (): AtMember<PlumtreeInput<number>> => {
    bodies += 1;
    const to = oneOf(random, NAMES);
    delivered.add(`${to} has ${bodies}`);
    return { to, input: { kind: 'broadcast', id: `${bodies}`, body: bodies } };
  };
  return {
    members,
    ask: broadcast,
    last: () => [broadcast()],
    check(name, effect) {
      if (effect.kind !== 'deliver') return undefined;
      const news = `${name} has ${effect.id}`;
      if (delivered.has(news)) return `delivered twice: ${news}`;
      delivered.add(news);
      return undefined;
    },
    unfinished() {
      const missing = NAMES.filter((name) => !delivered.has(`${name} has ${bodies}`));
      return missing.length === 0 ? undefined : `${missing} did not receive the last broadcast`;
    },
  };
});

/**
 * Values change while shares are returned to their sender or arrive after their epoch. The estimates must still
 * converge.
 */
const pushSum: Trial = (random) => {
  const values = NAMES.map(() => random(1_000) - 500);
  const members = values.map((value) => new PushSum(pushSumStart.mean(value)));
  const late: { readonly to: number; readonly share: ReturnType<PushSum['share']> }[] = [];
  let epoch = 0;
  const give = (to: number, share: ReturnType<PushSum['share']>): void => {
    const member = members[to]!;
    if (member.receive(share) !== 'later') return;
    member.restart(pushSumStart.mean(values[to]!), share.epoch);
    member.receive(share);
  };
  const exchange = (isLate: boolean): void => {
    const from = random(members.length);
    const to = random(members.length);
    const share = members[from]!.share();
    if (isLate) late.push({ to, share });
    else give(random(8) === 0 ? from : to, share);
  };
  for (let step = 0; step < 60; step++) {
    if (random(10) === 0) {
      const changed = random(members.length);
      values[changed] = random(1_000) - 500;
      epoch += 1;
      members[changed]!.restart(pushSumStart.mean(values[changed]!), epoch);
    } else if (random(4) === 0 && late.length > 0) {
      const { to, share } = late.splice(random(late.length), 1)[0]!;
      give(to, share);
    } else exchange(random(4) === 0);
  }
  epoch += 1;
  members[0]!.restart(pushSumStart.mean(values[0]!), epoch);
  for (let step = 0; step < 1_000; step++) exchange(false);
  for (const { to, share } of late) give(to, share);
  const mean = values.reduce((sum, value) => sum + value, 0) / values.length;
  const violation = members.find(({ estimate }) => !(Math.abs((estimate ?? Number.NaN) - mean) < 1e-3));
  if (violation !== undefined) return `the estimate is ${violation.estimate}, expected ${mean}`;
  // An isolated member keeps halving its weight and receives nothing. Its estimate must survive that.
  const alone = members[random(members.length)]!;
  for (let round = 0; round < 1_200; round++) alone.share();
  return Math.abs((alone.estimate ?? Number.NaN) - mean) < 1e-3
    ? undefined
    : `an isolated member estimates ${alone.estimate}, expected ${mean}`;
};

export const gossip = {
  'anti-entropy': trial(antiEntropy),
  rumour: trial(rumour),
  plumtree: trial(plumtree),
  'push-sum': pushSum,
};
