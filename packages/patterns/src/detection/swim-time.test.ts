/** SWIM under pauses, membership churn and healed network partitions, and with invalid numbers. */
import { describe, expect, test } from 'vitest';
import { Instant } from '../base/index.ts';
import { seeded } from '../testing/random.fixture.ts';
import { Faults } from './faults.fixture.ts';
import {
  type MemberState,
  type MemberUpdate,
  Swim,
  type SwimEffect,
  type SwimInput,
  type SwimOptions,
} from './index.ts';
import { World } from './world.fixture.ts';

const HOUR = 3_600_000;

function one(options: Partial<SwimOptions> = {}) {
  const swim = new Swim({ self: 'a', epoch: 1, random: seeded(1), ...options }, Instant.of(0));
  const step = (ms: number, input: SwimInput): SwimEffect[] => {
    const out: SwimEffect[] = [];
    swim.step(input, Instant.of(ms), out);
    return out;
  };
  const hear = (ms: number, ...updates: readonly MemberUpdate[]): SwimEffect[] =>
    step(ms, { kind: 'message', from: 'b', message: { kind: 'news', updates } });
  return { swim, step, hear };
}
const of = (rank: MemberState['rank'], sequence = 0): MemberState => ({ epoch: 1, sequence, rank });
const kinds = (effects: readonly SwimEffect[]): string[] =>
  effects.map((effect) => (effect.kind === 'send' ? `${effect.message.kind} ${effect.to}` : effect.kind));

describe('local pauses', () => {
  test('a pause fails neither a relayed probe nor the member’s own', () => {
    const { step, hear, swim } = one();
    hear(0, { member: 'b', state: of('alive') }, { member: 'c', state: of('alive') });
    step(10, { kind: 'message', from: 'b', message: { kind: 'ping-req', seq: 4, target: 'c', updates: [] } });
    step(5000, { kind: 'tick' });
    expect(swim.deadline).toBeGreaterThanOrEqual(5000);
    // c's ack arrived long ago but is read only now. 1 is the relay's sequence number for that ping.
    const ack = step(5001, { kind: 'message', from: 'c', message: { kind: 'ack', seq: 1, updates: [] } });
    expect(kinds(ack)).toEqual(['ack b']);
  });
  test.each([700, 2000, 60_000])('a member that runs only every %d ms still detects a failure', (turn) => {
    const { step, hear, swim } = one();
    hear(0, { member: 'b', state: of('alive') });
    let now = 0;
    for (let turns = 0; swim.members.get('b')?.rank !== 'dead' && turns < 300; turns++) {
      now += turn;
      step(now, { kind: 'tick' });
    }
    expect(swim.members.get('b')?.rank).toBe('dead');
  });
});

describe('membership churn', () => {
  test('a new member evicts the oldest tombstone, never a live member', () => {
    const { hear, swim } = one({ maxMembers: 4 });
    hear(0, { member: 'b', state: of('alive') });
    for (let pod = 0; pod < 10; pod++) {
      hear(pod * HOUR, { member: `pod-${pod}`, state: of('alive') });
      hear(pod * HOUR, { member: `pod-${pod}`, state: of(pod % 2 ? 'left' : 'dead') });
    }
    hear(
      11 * HOUR,
      { member: 'c', state: of('alive') },
      { member: 'd', state: of('alive') },
      { member: 'e', state: of('alive') },
    );
    expect([...swim.members.entries()].map(([member]) => member).sort()).toEqual(['a', 'b', 'c', 'd']);
  });
  test('all members forget a tombstone after a day and stop gossiping it', () => {
    const nodes = new Map(['a', 'b', 'c'].map((self, index) => [self, one({ self, random: seeded(index + 1) })]));
    for (const { hear } of nodes.values())
      hear(0, ...['a', 'b', 'c', 'x'].map((member) => ({ member, state: of('alive') })));
    nodes.get('a')!.hear(1000, { member: 'x', state: of('left') });
    const rows = (): (string | undefined)[] => [...nodes.values()].map(({ swim }) => swim.members.get('x')?.rank);
    const run = (from: number, until: number): void => {
      for (let now = from; now < until; now += 500) {
        const mail = [...nodes].flatMap(([from, { step }]) =>
          step(now, { kind: 'tick' }).map((effect) => ({ from, effect })),
        );
        for (let next = mail.shift(); next !== undefined; next = mail.shift()) {
          const { from, effect } = next;
          if (effect.kind !== 'send') continue;
          const answers = nodes.get(effect.to)?.step(now, { kind: 'message', from, message: effect.message }) ?? [];
          mail.push(...answers.map((answer) => ({ from: effect.to, effect: answer })));
        }
      }
    };
    run(1000, 300_000);
    expect(rows()).toEqual(['left', 'left', 'left']);
    run(24 * HOUR, 24 * HOUR + 300_000);
    expect(rows()).toEqual([undefined, undefined, undefined]);
  });
});

describe('deaths reported by other members', () => {
  test('become suspicions, and the suspect is pinged immediately', () => {
    const { hear, swim } = one();
    hear(0, { member: 'c', state: of('alive') });
    expect(kinds(hear(1, { member: 'c', state: of('dead') }))).toEqual(['member', 'ping c']);
    expect(kinds(hear(2, { member: 'c', state: of('dead') }))).toEqual([]);
    expect(swim.members.get('c')).toEqual(of('suspect'));
    hear(3, { member: 'c', state: of('alive', 1) });
    expect(swim.members.get('c')).toEqual(of('alive', 1));
  });
  test('a member that repeats a refuted suspicion gets the refutation with the next message', () => {
    const { step, hear } = one();
    hear(0, { member: 'b', state: of('alive') }, { member: 'c', state: of('alive', 1) });
    hear(1, { member: 'a', state: of('suspect') });
    const ping = (updates: readonly MemberUpdate[]): readonly MemberUpdate[] => {
      const [ack] = step(2, { kind: 'message', from: 'b', message: { kind: 'ping', seq: 1, target: 'a', updates } });
      return ack?.kind === 'send' ? ack.message.updates : [];
    };
    for (let times = 0; times < 20; times++) ping([]);
    const own = { member: 'a', state: of('alive', 1) };
    expect(ping([])).toEqual([own]);
    expect(ping([{ member: 'c', state: of('suspect') }])).toEqual([{ member: 'c', state: of('alive', 1) }, own]);
    expect(ping([{ member: 'a', state: of('dead') }])[0]).toEqual(own);
  });
  test('a report that a member left is accepted directly', () => {
    const { hear, swim } = one();
    hear(0, { member: 'c', state: of('alive') }, { member: 'c', state: of('left') });
    expect(swim.members.get('c')?.rank).toBe('left');
  });
});

test('unseen seeds are retried, so that separately started groups merge', () => {
  const { step } = one({ syncMs: 1000 });
  step(0, { kind: 'join', seeds: ['a', 'b'] });
  const asked = [2000, 4000].flatMap((ms) => kinds(step(ms, { kind: 'tick' })));
  expect(asked).toContain('sync b');
});

test('a seed that has left is retried, but another member that has left is not', () => {
  const { step, hear } = one({ syncMs: 1000 });
  step(0, { kind: 'join', seeds: ['c'] });
  hear(0, { member: 'c', state: of('left') }, { member: 'd', state: of('left') });
  const asked = [2000, 4000].flatMap((ms) => kinds(step(ms, { kind: 'tick' })));
  expect([asked.includes('sync c'), asked.includes('sync d')]).toEqual([true, false]);
});

test('rejects invalid numbers by name and changes nothing', () => {
  const { step, hear, swim } = one();
  expect(() => step(Number.NaN, { kind: 'tick' })).toThrow(/now must be/);
  const epoch = Number.NaN;
  expect(() => hear(0, { member: 'b', state: { epoch, sequence: 0, rank: 'alive' } })).toThrow(/epoch/);
  const sequence = Number.MAX_SAFE_INTEGER;
  expect(() => hear(0, { member: 'a', state: { epoch: 1, sequence, rank: 'dead' } })).toThrow(/sequence/);
  expect(() => hear(0, { member: 'b', state: of('dead'), goneMs: epoch })).toThrow(/goneMs/);
  expect(() => hear(0, { member: 'b', state: { ...of('dead'), rank: 'constructor' as 'dead' } })).toThrow(/rank/);
  const deadline = swim.deadline;
  step(0, { kind: 'stalled', delayMs: Number.NaN });
  expect([swim.members.size, swim.deadline, swim.healthScore]).toEqual([1, deadline, 0]);
  for (const wrong of [
    { periodMs: Number.POSITIVE_INFINITY },
    { periodMs: epoch },
    { directTimeoutMs: epoch },
    { stallMs: epoch },
    { syncMs: 0 },
    { gossipMs: 0 },
    { tombstoneMs: epoch },
    { relays: -1 },
    { farewells: epoch },
    { multiplier: epoch },
    { maxMultiplier: 0.5 },
    { maxUpdates: 0 },
    { retransmitMultiplier: epoch },
    { maxHealthScore: epoch },
    { maxMembers: epoch },
  ])
    expect(() => one(wrong)).toThrow(Object.keys(wrong)[0] === 'maxHealthScore' ? /maxScore/ : Object.keys(wrong)[0]);
});

describe('after partitions, restarts, pauses, message loss, delay and duplication', () => {
  const names = ['a', 'b', 'c', 'd', 'e'];
  test.each(Array.from({ length: 20 }, (_, seed) => seed + 1))(
    'all members see each other as alive: seed %d',
    (seed) => {
      const random = seeded(seed);
      const faults = new Faults(random);
      const world = new World<never>(faults.network);
      const nodes = new Map<string, Swim>();
      const epochs = new Map<string, number>();
      const start = (self: string): void => {
        const epoch = (epochs.get(self) ?? 0) + 1;
        epochs.set(self, epoch);
        const swim = new Swim({ self, epoch, random }, Instant.of(world.now));
        nodes.set(self, swim);
        const step = (input: SwimInput) => {
          const out: SwimEffect[] = [];
          swim.step(input, Instant.of(world.now), out);
          return out.filter((effect) => effect.kind === 'send') as never[];
        };
        world.add(self, {
          get deadline() {
            return swim.deadline;
          },
          step: (from, message) =>
            step(message === undefined ? { kind: 'tick' } : { kind: 'message', from: from!, message }),
        });
        world.revive(self);
        world.deliver(self, step({ kind: 'join', seeds: ['a', 'b'] }));
      };
      for (const name of names) start(name);
      faults.play(world, names, 20 * 60_000, start);
      world.run(world.now + 5 * 60_000);
      for (const swim of nodes.values())
        expect([...swim.members.entries()].map(([name, { rank }]) => `${name} ${rank}`).sort()).toEqual(
          names.map((name) => `${name} alive`),
        );
    },
  );
});

test('a stale update never revives a member, in any delivery order', () => {
  const { hear, swim } = one();
  const said = (epoch: number, rank: MemberState['rank']) => ({ member: 'b', state: { epoch, sequence: 0, rank } });
  hear(0, said(1, 'alive'), said(1, 'left'), said(10, 'left'), said(2, 'alive'));
  expect(swim.members.get('b')).toEqual({ epoch: 10, sequence: 0, rank: 'left' });
  hear(1, said(11, 'alive'));
  expect(swim.members.get('b')?.rank).toBe('alive');
});

test('with gossipMs, sends queued updates on their own, and nothing while the queue is empty', () => {
  const { step, hear, swim } = one({ gossipMs: 200, periodMs: 600_000, syncMs: 6_000_000 });
  hear(0, { member: 'b', state: of('alive') });
  let now = 0;
  for (; swim.deadline <= now + 200; now += 200) step(now, { kind: 'tick' });
  now += 5000;
  expect(swim.deadline).toBeGreaterThan(now);
  hear(now, { member: 'c', state: of('left') });
  expect(swim.deadline).toBe(now);
  expect(kinds(step(now, { kind: 'tick' }))).toEqual(['news b']);
  expect(swim.deadline).toBe(now + 200);
  expect(swim.healthScore).toBe(0);
});
