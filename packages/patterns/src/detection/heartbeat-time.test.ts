/** Heartbeats under network partitions, restarts and pauses, with unexpectedly slow peers, and with invalid numbers. */
import { describe, expect, test } from 'vitest';
import { Instant } from '../base/index.ts';
import { seeded } from '../testing/random.fixture.ts';
import { Faults } from './faults.fixture.ts';
import {
  AllToAllHeartbeat,
  CentralHeartbeat,
  GossipHeartbeat,
  type GossipHeartbeatEffect,
  type HeartbeatEffect,
  type HeartbeatOptions,
  IntervalHistory,
  PhiAccrualDetector,
  type PhiAccrualOptions,
  RingHeartbeat,
  TimeoutDetector,
} from './index.ts';
import { World } from './world.fixture.ts';

const at = Instant.of;
const names = ['a', 'b', 'c', 'd', 'e'];
const seeds = Array.from({ length: 20 }, (_, seed) => seed + 1);

describe('after partitions, restarts, pauses, message loss, delay and duplication', () => {
  const topologies = {
    central: (options: HeartbeatOptions, now: Instant) => new CentralHeartbeat({ ...options, monitor: 'c' }, now),
    ring: (options: HeartbeatOptions, now: Instant) => new RingHeartbeat(options, now),
    'all-to-all': (options: HeartbeatOptions, now: Instant) => new AllToAllHeartbeat(options, now),
  };
  test.each(Object.entries(topologies))('%s: all monitored members are alive', (_name, make) => {
    for (const seed of seeds) {
      const random = seeded(seed);
      const faults = new Faults(random);
      const world = new World<unknown>(faults.network);
      const verdicts = new Map<string, boolean>();
      const start = (self: string): void => {
        const detector = () => (random() < 0.5 ? new TimeoutDetector(3000) : new PhiAccrualDetector());
        const node = make({ self, members: names, intervalMs: 1000, detector }, at(world.now));
        for (const member of names) verdicts.delete(`${self} of ${member}`);
        world.add(self, {
          get deadline() {
            return node.deadline;
          },
          step: (from, _message, now) => {
            const out: HeartbeatEffect[] = [];
            node.step(from === undefined ? { kind: 'tick' } : { kind: 'heartbeat', from }, now, out);
            for (const effect of out)
              if (effect.kind === 'verdict') verdicts.set(`${self} of ${effect.member}`, effect.alive);
            return out.flatMap((effect) => (effect.kind === 'heartbeat' ? [{ to: effect.to, message: 'beat' }] : []));
          },
        });
        world.revive(self);
      };
      for (const name of names) start(name);
      faults.play(world, names, 600_000, start);
      world.run(world.now + 120_000);
      expect([seed, [...verdicts].filter(([, alive]) => !alive)]).toEqual([seed, []]);
    }
  });
  test.each(['durable', 'lost'])('gossip: all members see each other as alive; the epoch is %s', (epochs) => {
    for (const seed of seeds) {
      const random = seeded(seed);
      const faults = new Faults(random);
      const world = new World<never>(faults.network);
      const nodes = new Map<string, GossipHeartbeat>();
      let runs = 0;
      const start = (self: string): void => {
        runs += 1;
        const epoch = epochs === 'durable' ? runs : 1;
        const node = new GossipHeartbeat({ self, epoch, random, intervalMs: 1000, failMs: 10_000 }, at(world.now));
        nodes.set(self, node);
        node.step({ kind: 'join', seeds: ['a', 'b'] }, at(world.now), []);
        world.add(self, {
          get deadline() {
            return node.deadline;
          },
          step: (_from, counts, now) => {
            const out: GossipHeartbeatEffect[] = [];
            node.step(counts === undefined ? { kind: 'tick' } : { kind: 'gossip', counts }, now, out);
            return out.flatMap((effect) =>
              effect.kind === 'gossip' ? [{ to: effect.to, message: effect.counts as never }] : [],
            );
          },
        });
        world.revive(self);
      };
      for (const name of names) start(name);
      faults.play(world, names, 600_000, start);
      world.run(world.now + 120_000);
      expect([seed, [...nodes.values()].map(({ alive }) => alive.length)]).toEqual([seed, [4, 4, 4, 4, 4]]);
    }
  });
});

describe('a paused process', () => {
  test('reads queued heartbeats before declaring a peer dead, even if the pause was not reported', () => {
    const options = {
      self: 'a',
      members: ['a', 'b', 'c'],
      intervalMs: 1000,
      detector: () => new TimeoutDetector(3000),
    };
    const node = new AllToAllHeartbeat(options, at(0));
    const out: HeartbeatEffect[] = [];
    node.step({ kind: 'tick' }, at(60_000), out);
    node.step({ kind: 'heartbeat', from: 'b' }, at(60_000), out);
    node.step({ kind: 'tick' }, at(61_000), out);
    expect(out.filter(({ kind }) => kind === 'verdict')).toEqual([{ kind: 'verdict', member: 'c', alive: false }]);
  });
  test('gossip: reads queued gossip before declaring a peer dead', () => {
    const options = { self: 'a', epoch: 1, random: seeded(1), intervalMs: 1000, failMs: 5000 };
    const node = new GossipHeartbeat(options, at(0));
    const out: GossipHeartbeatEffect[] = [];
    const counts = (beat: number, ...members: string[]) => members.map((member) => ({ member, epoch: 1, beat }));
    node.step({ kind: 'gossip', counts: counts(1, 'b', 'c') }, at(0), []);
    node.step({ kind: 'tick' }, at(60_000), out);
    node.step({ kind: 'gossip', counts: counts(60, 'b') }, at(60_000), out);
    node.step({ kind: 'tick' }, at(61_000), out);
    expect(out.filter(({ kind }) => kind === 'verdict')).toEqual([{ kind: 'verdict', member: 'c', alive: false }]);
  });
});

describe('phi adapts to the peer’s heartbeat rate', () => {
  /** Counts the heartbeats that arrived after the peer was considered unavailable. */
  const countLate = (intervals: readonly number[], options: PhiAccrualOptions = {}): number => {
    const detector = new PhiAccrualDetector(options);
    let now = 0;
    let late = 0;
    detector.heartbeat(at(now));
    for (const interval of intervals) {
      now += interval;
      if (!detector.available(at(now))) late += 1;
      detector.heartbeat(at(now));
    }
    return late;
  };
  const every = (count: number, ...intervals: number[]): number[] =>
    Array.from({ length: count }, (_, index) => intervals[index % intervals.length]!);
  test.each(['logistic', 'normal', 'exponential'] as const)(
    '%s: when the peer is slower than the initial estimate',
    (curve) => {
      for (const interval of [5000, 60_000, 86_400_000])
        expect(countLate(every(100, interval), { curve })).toBeLessThan(4);
    },
  );
  test('when the peer slows down or alternates between short and long intervals', () => {
    expect(countLate([...every(1000, 1000), ...every(1000, 5000)])).toBeLessThan(4);
    expect(countLate(every(1000, 1000, 60_000))).toBeLessThan(10);
  });
  test('an outage of any length barely changes the tolerated silence', () => {
    const detector = new PhiAccrualDetector();
    let now = 0;
    for (const interval of [...every(100, 1000), 1e9, 1000]) {
      now += interval;
      detector.heartbeat(at(now));
    }
    expect(detector.deadline! - now).toBeLessThan(2000);
  });
});

test('rejects invalid numbers and names the parameter', () => {
  const none = at(Number.NaN);
  for (const detector of [new TimeoutDetector(1), new PhiAccrualDetector()]) {
    for (const call of ['heartbeat', 'available', 'suspicion'] as const)
      expect(() => detector[call](none)).toThrow(/now must be/);
    detector.heartbeat(at(1000));
    const { deadline } = detector;
    detector.stalled(Number.NaN, at(1000));
    expect(() => detector.stalled(1, none)).toThrow(/now must be/);
    detector.heartbeat(at(0));
    expect(detector.deadline).toBe(deadline);
  }
  expect(() => new PhiAccrualDetector({ acceptablePauseMs: Number.POSITIVE_INFINITY })).toThrow(/acceptablePauseMs/);
  expect(() => new IntervalHistory(2).add(Number.NaN)).toThrow(/intervalMs/);
  const options = { self: 'a', members: ['a', 'b'], intervalMs: 1000, detector: () => new TimeoutDetector(3000) };
  expect(() => new RingHeartbeat(options, none)).toThrow(/now must be/);
  expect(() => new RingHeartbeat({ ...options, intervalMs: Number.POSITIVE_INFINITY }, at(0))).toThrow(/intervalMs/);
  expect(() => new RingHeartbeat(options, at(0)).step({ kind: 'tick' }, none, [])).toThrow(/now must be/);
  const gossip = { self: 'a', epoch: 1, random: () => 0.5, intervalMs: 1000, failMs: 5000 };
  for (const wrong of [{ epoch: 0.5 }, { fanout: Number.NaN }, { failMs: Number.POSITIVE_INFINITY }, { maxMembers: 0 }])
    expect(() => new GossipHeartbeat({ ...gossip, ...wrong }, at(0))).toThrow(Object.keys(wrong)[0]);
  const node = new GossipHeartbeat(gossip, at(0));
  const counts = [{ member: 'b', epoch: 1, beat: Number.POSITIVE_INFINITY }];
  expect(() => node.step({ kind: 'gossip', counts }, at(0), [])).toThrow(/beat/);
  expect(node.alive).toEqual([]);
});
