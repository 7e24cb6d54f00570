/** Simulates gossip under partitions, restarts, pauses, and message loss, delay and duplication. */
import { describe, expect, test } from 'vitest';
import { Instant, randomSample } from '../base/index.ts';
import { Faults } from '../detection/faults.fixture.ts';
import { World } from '../detection/world.fixture.ts';
import { seeded } from '../testing/random.fixture.ts';
import {
  AntiEntropy,
  type AntiEntropyEffect,
  type AntiEntropyInput,
  type AntiEntropyMessage,
  Plumtree,
  PushSum,
  type PushSumShare,
  pushSumStart,
  type RumourEffect,
  type RumourInput,
  type RumourMessage,
  RumourMonger,
  SizeEstimate,
} from './index.ts';

const at = Instant.of;
const names = ['a', 'b', 'c', 'd', 'e'];
const seeds = Array.from({ length: 20 }, (_, seed) => seed + 1);
const MINUTE = 60_000;

test.each(seeds)('anti-entropy converges after the faults end; seed %d', (seed) => {
  const random = seeded(seed);
  const trouble = new Faults(random);
  const world = new World<AntiEntropyMessage<string>>(trouble.network);
  const nodes = new Map<string, AntiEntropy<string>>();
  let version = 0;
  const start = (self: string): void => {
    const mode = (['push', 'pull', 'push-pull'] as const)[seed % 3]!;
    const options = { self, members: names, random, intervalMs: 1000, mode, maxEntries: 3 };
    const node = new AntiEntropy<string>(options, at(world.now));
    nodes.set(self, node);
    const step = (input: AntiEntropyInput<string>) => {
      const out: AntiEntropyEffect<string>[] = [];
      node.step(input, at(world.now), out);
      return out.filter((effect) => effect.kind === 'send');
    };
    world.add(self, {
      get deadline() {
        return node.deadline;
      },
      step: (from, message) => {
        version += 1;
        const entry = { key: `k${version % 20}`, version, value: self };
        if (version < 2000 && random() < 0.1) step({ kind: 'put', entry });
        return step(
          from === undefined || message === undefined ? { kind: 'tick' } : { kind: 'message', from, message },
        );
      },
    });
    world.revive(self);
  };
  for (const name of names) start(name);
  trouble.play(world as World<unknown>, names, 10 * MINUTE, start);
  world.run(world.now + 5 * MINUTE);
  const contents = [...nodes.values()].map((node) => Array.from({ length: 20 }, (_, key) => node.get(`k${key}`)));
  expect(contents[0]!.some((entry) => entry !== undefined)).toBe(true);
  for (const content of contents) expect(content).toEqual(contents[0]);
});

test.each(seeds)('a rumour started after the faults end reaches all members; seed %d', (seed) => {
  const random = seeded(seed);
  const trouble = new Faults(random);
  const world = new World<RumourMessage<string>>(trouble.network);
  const nodes = new Map<string, RumourMonger<string>>();
  const feed = (self: string, input: RumourInput<string>) => {
    const out: RumourEffect<string>[] = [];
    nodes.get(self)!.step(input, at(world.now), out);
    return out.filter((effect) => effect.kind === 'send');
  };
  const start = (self: string): void => {
    const options = { self, members: names, random, intervalMs: 1000, mode: 'push-pull' } as const;
    const node = new RumourMonger<string>(options, at(world.now));
    nodes.set(self, node);
    world.add(self, {
      get deadline() {
        return node.deadline;
      },
      step: (from, message) =>
        feed(self, from === undefined || message === undefined ? { kind: 'tick' } : { kind: 'message', from, message }),
    });
    world.revive(self);
    world.deliver(self, feed(self, { kind: 'spread', rumour: { id: `${self} ${world.now}`, body: '' } }));
  };
  for (const name of names) start(name);
  trouble.play(world as World<unknown>, names, 10 * MINUTE, start);
  world.run(world.now + MINUTE);
  world.deliver('a', feed('a', { kind: 'spread', rumour: { id: 'quiet', body: '' } }));
  world.run(world.now + MINUTE);
  for (const node of nodes.values()) expect([node.knows('quiet'), node.hot]).toEqual([true, 0]);
});

test.each(seeds)('push-sum converges in the first epoch after the faults end; seed %d', (seed) => {
  const random = seeded(seed);
  const trouble = new Faults(random);
  const world = new World<PushSumShare>(trouble.network);
  const nodes = new Map<string, PushSum>();
  let epoch = 0;
  const start = (self: string): void => {
    const value = pushSumStart.mean(10 * names.indexOf(self));
    const node = new PushSum(value);
    nodes.set(self, node);
    let nextAt = world.now + 1000;
    world.add(self, {
      get deadline() {
        return at(nextAt);
      },
      step: (_from, share, now) => {
        if (share !== undefined && node.receive(share) === 'later') {
          node.restart(value, share.epoch);
          node.receive(share);
        }
        if (now < nextAt) return [];
        nextAt = now + 1000;
        // The epoch comes from a durable counter.
        if (self === 'a' && Math.floor(now / MINUTE) > epoch) {
          epoch = Math.floor(now / MINUTE);
          node.restart(value, epoch);
        }
        const others = names.filter((name) => name !== self);
        return randomSample(random, others, 1).map((to) => ({ to, message: node.share() }));
      },
    });
    world.revive(self);
  };
  for (const name of names) start(name);
  trouble.play(world as World<unknown>, names, 10 * MINUTE, start);
  // By now all delayed messages have arrived, and a whole epoch has run without faults.
  world.run(Math.ceil(world.now / MINUTE + 3) * MINUTE - 1500);
  for (const { estimate } of nodes.values()) expect(estimate).toBeCloseTo(20, 2);
});

describe('a non-finite number', () => {
  const none = at(Number.NaN);
  test('is refused by name', () => {
    const options = { self: 'a', members: names, random: () => 0.5, intervalMs: 1000 };
    const infinite = { ...options, intervalMs: Number.POSITIVE_INFINITY };
    const replica = new AntiEntropy<string>(options, at(0));
    const nodes = [replica, new RumourMonger(options, at(0)), new Plumtree({ graftAfterMs: 1, regraftAfterMs: 1 })];
    for (const node of nodes) expect(() => node.step({ kind: 'tick' }, none, [])).toThrow(/now must be/);
    expect(() => new AntiEntropy(infinite, at(0))).toThrow(/intervalMs/);
    expect(() => new RumourMonger(infinite, at(0))).toThrow(/intervalMs/);
    expect(() => new RumourMonger({ ...options, fanout: none }, at(0))).toThrow(/fanout/);
    expect(() => new Plumtree({ graftAfterMs: 1, regraftAfterMs: Number.POSITIVE_INFINITY })).toThrow(/regraftAfterMs/);
    for (const version of [none, Number.POSITIVE_INFINITY])
      expect(() => replica.step({ kind: 'put', entry: { key: 'k', version, value: '' } }, at(0), [])).toThrow(
        /version/,
      );
    expect(replica.size).toBe(0);
    const sum = new PushSum(pushSumStart.mean(1));
    expect(() => sum.receive({ epoch: Number.POSITIVE_INFINITY, sum: 1, weight: 1 })).toThrow(/epoch/);
    expect(() => sum.restart(pushSumStart.mean(none), 1)).toThrow(/sum/);
    expect(() => new PushSum(pushSumStart.mean(1), none)).toThrow(/epoch/);
    expect(() => new SizeEstimate(Float64Array.of(1, none, 1))).toThrow(/minima/);
  });
  test('never results from repeated sharing without receiving', () => {
    const sum = new PushSum(pushSumStart.mean(7));
    for (let round = 0; round < 5000; round++) sum.share();
    expect(sum.estimate).toBe(7);
  });
});
