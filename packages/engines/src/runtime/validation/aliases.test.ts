import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../async/time.ts';
import { currentOptions } from './aliases.ts';

const ALARM = { delayMs: true, runAt: true } as const;

test('a former name is read as the current one', () => {
  expect(currentOptions('alarm', { afterMs: 5 } as object, ALARM)).toEqual({ delayMs: 5 });
});

test('an option that is set under both names is refused', () => {
  expect(() => currentOptions('alarm', { afterMs: 5, delayMs: 6 } as object, ALARM)).toThrow(
    'afterMs is the former name of delayMs',
  );
});

test('the error for an unknown option lists only current names', () => {
  expect(() => currentOptions('alarm', { tomorrow: 1 } as object, ALARM)).toThrow(/valid names are delayMs, runAt$/);
});

test.each([
  { concurrentMax: 2, runMaxMs: 1000, retryDelayMs: () => 500 },
  { sendingMax: 2, sendMs: 1000, delayMs: () => 500 },
])('a relay follows the options %o', (options) =>
  simulated(async (shared, env) => {
    const outbox = shared.outbox();
    await outbox.send(undefined, ...['a', 'b', 'c'].map((key) => ({ key, body: 1 })));
    const starts: { key: string; ms: number }[] = [];
    const deliver = ({ key, signal }: { key: string; signal: AbortSignal }): Promise<void> => {
      starts.push({ key, ms: env.clock.monotonic() });
      return sleep(env, 60_000, signal);
    };
    void outbox.relay(deliver, options);
    await sleep(env, 1900);
    const seen = starts.map(({ key, ms }) => `${key} at ${Math.round((ms - starts[0]!.ms) / 100) * 100}`);
    expect(seen).toEqual(['a at 0', 'b at 0', 'c at 1000', 'a at 1500']);
  }),
);
