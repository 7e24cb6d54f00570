import { expect, test } from 'vitest';
import { Instant } from '../base/index.ts';
import {
  Failover,
  type FailoverEffect,
  type FailoverOptions,
  HandoffThrottle,
  LogHolds,
  ReadRepair,
  recordVersions,
} from './index.ts';

const options: FailoverOptions = {
  ...{ generation: 5, mode: { kind: 'asynchronous' }, replicas: ['a', 'b'] },
  ...{ gatherMs: 100, retryMs: 50 },
};

test('invalid times are rejected at construction', () => {
  for (const name of ['gatherMs', 'retryMs', 'lossAfterMs'])
    expect(() => new Failover({ ...options, [name]: Number.NaN })).toThrow(`${name} must be >= 0, not NaN`);
  const read = { nodes: ['a'], read: 1, versions: recordVersions<string>(), repair: 'none', timeoutMs: 1 } as const;
  expect(() => new ReadRepair({ ...read, hedgeMs: Number.NaN })).toThrow('hedgeMs must not be negative');
});

test('a throttle rejects invalid sizes and times, and keeps working', () => {
  const pace = new HandoffThrottle();
  const none = Number.NaN;
  expect(() => pace.sent(none, Instant.of(0))).toThrow('sizeBytes must be >= 0, not NaN');
  expect(() => pace.sent(1, Instant.of(none))).toThrow('now must be a finite number');
  expect(() => pace.took(none, Instant.of(0))).toThrow('tookMs must be a finite number, not NaN');
  expect(() => pace.failed(Instant.of(none))).toThrow('now must be a finite number');
  pace.sent(1024 * 1024, Instant.of(0));
  expect([pace.nextAt, pace.bytesPerSecond]).toEqual([1000, 1024 * 1024]);
});

test('an invalid hold is rejected, rather than retaining the whole log', () => {
  const holds = new LogHolds({ retainMax: 100 });
  holds.hold('a', 5);
  expect(() => holds.hold('b', Number.NaN)).toThrow('index must be >= 0, not NaN');
  expect(() => holds.abandon(Number.NaN)).toThrow('end must be >= 0, not NaN');
  expect(holds.lowest).toBe(5);
});

test('a replica that reports an invalid position is not chosen as leader', () => {
  const failover = new Failover(options);
  const out: FailoverEffect[] = [];
  const position = (from: string, end: number): void =>
    failover.step(
      { kind: 'message', from, message: { kind: 'position', generation: 5, synced: 4, end } },
      Instant.of(1),
      out,
    );
  failover.step({ kind: 'start' }, Instant.of(0), out);
  position('a', Number.NaN);
  position('b', 7);
  expect(out.filter(({ kind }) => kind === 'chosen')).toEqual([]);
  position('a', 3);
  expect(out.at(-1)).toMatchObject({ kind: 'chosen', leader: 'b', mayLose: false });
});
