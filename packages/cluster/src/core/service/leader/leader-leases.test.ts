import { Instant } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import { coreError } from '../../../protocol/messages.ts';
import type { WriteSink } from '../writes/write-batch.ts';
import { LeaderLeases, type LeaderLeasesParts } from './leader-leases.ts';

function leading() {
  let now = 0;
  const armed = new Set<() => void>();
  const asked: WriteSink[] = [];
  const parts = {
    env: {
      clock: { monotonic: () => Instant.of(now) },
      timers: {
        at: (_: Instant, fn: () => void) => {
          armed.add(fn);
          return { [Symbol.dispose]: () => void armed.delete(fn) };
        },
      },
    },
    view: { leads: true, term: 3, onChange: () => ({ [Symbol.dispose]: () => {} }) },
    writes: { add: (_: Uint8Array, sink: WriteSink) => void asked.push(sink) },
    line: { respond: () => {} },
    machine: { leases: [], users: {} },
    extendMs: 300,
  };
  const leases = new LeaderLeases(parts as unknown as LeaderLeasesParts);
  const pass = (ms: number): void => {
    now += ms;
    for (const fn of [...armed]) if (armed.delete(fn)) fn();
  };
  return { leases, armed, asked, pass };
}

test('retries revoking an expired lease only if the first attempt failed', () => {
  const { leases, asked, pass } = leading();
  (asked.pop()!.written as () => void)();
  leases.granted(1, 2);
  for (let i = 0; i < 5; i++) pass(3000);
  expect(asked).toHaveLength(1);
  asked[0]!.refused(0, coreError('too-many-requests'), undefined);
  pass(3000);
  expect(asked).toHaveLength(2);
});

test('stops retrying the lease takeover when the leader stops', () => {
  const { leases, armed, asked } = leading();
  expect(asked).toHaveLength(1);
  leases[Symbol.dispose]();
  asked[0]!.refused(0, coreError('stopped'), undefined);
  leases.granted(1, 10);
  expect(armed.size).toBe(0);
});
