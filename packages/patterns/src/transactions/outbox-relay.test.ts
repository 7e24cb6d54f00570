import { expect, test } from 'vitest';
import { Instant } from '../base/index.ts';
import { OutboxRelay, type OutboxRelayEffect, type OutboxRelayInput } from './outbox-relay.ts';

test.each(['each', 'up-to'] as const)(
  'a relay reads ahead as many as fit, by the largest of before: %s',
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
