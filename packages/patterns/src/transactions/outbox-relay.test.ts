import { expect, test } from 'vitest';
import { Instant } from '../base/index.ts';
import { OutboxRelay, type OutboxRelayEffect, type OutboxRelayInput } from './outbox-relay.ts';

test.each(['each', 'up-to'] as const)(
  'a relay reads ahead as many messages as fit, judging by the largest so far: %s',
  (acknowledges) => {
    const relay = new OutboxRelay<number>({ sendMs: 1000, acknowledges, aheadSize: { max: 100, of: (size) => size } });
    const limitAfter = (input: OutboxRelayInput<number>): number | undefined => {
      const out: OutboxRelayEffect<number>[] = [];
      relay.step(input, Instant.of(0), out);
      return out.find((effect) => effect.kind === 'read')?.limit;
    };
    let position = 0;
    const read = (...sizes: number[]): OutboxRelayInput<number> => ({
      kind: 'entries',
      entries: sizes.map((message) => ({ position: ++position, id: position, key: `key ${position}`, message })),
    });
    expect(limitAfter({ kind: 'start', acknowledgedTo: 0 })).toBe(16);
    expect(limitAfter(read(20, 5))).toBe(4);
    expect(limitAfter(read())).toBeUndefined();
    expect(limitAfter({ kind: 'stored' })).toBe(4);
    expect(limitAfter(read(5))).toBe(14);
    expect(limitAfter(read(70))).toBeUndefined();
    expect(limitAfter({ kind: 'delivered', position: 1 })).toBe(1);
  },
);

test.each([{ aheadMax: 200, aheadSize: { max: 1e9, of: () => 1 } }, { aheadSize: { max: 200, of: () => 1 } }])(
  'a key that is delivered faster than it is read blocks no other: %j',
  (ahead) => {
    const keys = [...Array<string>(2000).fill('busy'), 'other'];
    const all = keys.map((key, at) => ({ position: at + 1, id: at + 1, key, message: 0 }));
    const relay = new OutboxRelay<number>({ sendMs: 1000, acknowledges: 'each', sendingMax: 8, ...ahead });
    const out: OutboxRelayEffect<number>[] = [];
    const step = (input: OutboxRelayInput<number>): void => relay.step(input, Instant.of(0), out);
    const next = <K extends 'read' | 'send'>(kind: K) => {
      const at = out.findIndex((effect) => effect.kind === kind);
      return (at === -1 ? undefined : out.splice(at, 1)[0]) as (OutboxRelayEffect<number> & { kind: K }) | undefined;
    };
    step({ kind: 'start', acknowledgedTo: 0 });
    const delivered: string[] = [];
    for (let round = 0; round < 5000 && !delivered.includes('other'); round++) {
      const read = next('read');
      for (const _ of [1, 2, 3]) {
        const { entry } = next('send') ?? {};
        if (entry === undefined) break;
        delivered.push(entry.key);
        step({ kind: 'delivered', position: entry.position });
      }
      if (read === undefined) continue;
      const found = all.filter(({ position, key }) => position > read.after && key === (read.key ?? key));
      step({ kind: 'entries', id: read.id, entries: found.slice(0, read.limit) });
    }
    expect(delivered.indexOf('other')).toBeGreaterThan(0);
    expect(delivered.length).toBeLessThan(200);
  },
);

test('hasPassed is true for delivered and skipped messages, but not those in flight, to be re-read, or not yet read', () => {
  const relay = new OutboxRelay<number>({ sendMs: 1000, acknowledges: 'each' });
  const step = (input: OutboxRelayInput<number>): void => relay.step(input, Instant.of(0), []);
  const keys = ['unseen', 'fails', 'fails', 'slow', 'well', 'well'];
  const all = keys.map((key, at) => ({ position: at + 1, id: at + 1, key, message: 0 }));
  step({ kind: 'start', acknowledgedTo: 0 });
  step({ kind: 'entries', entries: all.slice(1, 5) });
  step({ kind: 'failed', position: 2, isPoison: false, why: 'away' });
  step({ kind: 'delivered', position: 5 });
  expect(all.filter((entry) => relay.hasPassed(entry)).map(({ position }) => position)).toEqual([1, 5]);
});

test.each([
  [{}, true],
  [{ timesSends: false }, false],
])('with %j, a send without a response times out: %s', (options, expected) => {
  const relay = new OutboxRelay<number>({ sendMs: 1000, attemptsMax: 1, ...options });
  const out: OutboxRelayEffect<number>[] = [];
  relay.step({ kind: 'start', acknowledgedTo: 0 }, Instant.of(0), out);
  relay.step({ kind: 'entries', entries: [{ position: 1, id: 1, key: 'k', message: 0 }] }, Instant.of(0), out);
  relay.step({ kind: 'tick' }, Instant.of(5000), out);
  expect(out.some(({ kind }) => kind === 'park')).toBe(expected);
});

test('a read that fails or exceeds readMs is retried', () => {
  const relay = new OutboxRelay<number>({ sendMs: 10, readMs: 1000, aheadSize: { max: 1000, of: () => 1 } });
  const limitsAfter = (input: OutboxRelayInput<number>, now: number): number[] => {
    const out: OutboxRelayEffect<number>[] = [];
    relay.step(input, Instant.of(now), out);
    return out.flatMap((effect) => (effect.kind === 'read' ? effect.limit : []));
  };
  expect(limitsAfter({ kind: 'start', acknowledgedTo: 0 }, 0)).toEqual([16]);
  expect(limitsAfter({ kind: 'tick' }, 999)).toEqual([]);
  expect(limitsAfter({ kind: 'tick' }, 1000)).toEqual([16]);
  expect(limitsAfter({ kind: 'unread', id: 1 }, 1001)).toEqual([]);
  expect(limitsAfter({ kind: 'unread', id: 2 }, 1002)).toEqual([16]);
});
