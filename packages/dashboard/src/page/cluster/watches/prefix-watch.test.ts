import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { EVENTS_MAX, type OpenWatch, PrefixWatch } from './prefix-watch.ts';

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

const put = (revision: number, value = 'x'): string =>
  JSON.stringify({
    result: {
      header: { revision: String(revision) },
      events: [{ kv: { key: btoa(`k${revision}`), value: btoa(value), mod_revision: String(revision) } }],
    },
  });

/** Fakes a series of connections, each of which yields its lines and closes. The last one stays open. */
function connections(...all: readonly (readonly string[])[]): { readonly open: OpenWatch; readonly asked: string[] } {
  const asked: string[] = [];
  const open: OpenWatch = async (body, signal) => {
    const lines = all[asked.length] ?? [];
    const isLast = asked.length >= all.length - 1;
    asked.push((JSON.parse(body) as { create_request: { start_revision: string } }).create_request.start_revision);
    return (async function* () {
      yield* lines;
      if (isLast) await new Promise((resolve) => signal.addEventListener('abort', resolve));
    })();
  };
  return { open, asked };
}

test('the watch reports a disconnect, and resumes at the next revision', async () => {
  const { open, asked } = connections([put(7), put(8)], [put(12)]);
  const watching = new PrefixWatch('', open);
  const ended = watching.run();
  await vi.advanceTimersByTimeAsync(300);
  expect(watching.connection.value).toMatchObject({ kind: 'broken', reason: 'the connection was closed' });
  await vi.advanceTimersByTimeAsync(1000);
  expect(watching.connection.value.kind).toBe('listening');
  expect(watching.events.value.map(({ number, key }) => [number, key])).toEqual([
    [3, 'k12'],
    [2, 'k8'],
    [1, 'k7'],
  ]);
  expect(asked).toEqual(['0', '9']);
  watching[Symbol.dispose]();
  await ended;
});

test('events lost to compaction are reported', async () => {
  const canceled = JSON.stringify({ result: { header: {}, canceled: true, compact_revision: '40' } });
  const { open, asked } = connections([put(7)], [canceled], [put(41)]);
  const watching = new PrefixWatch('a', open);
  void watching.run();
  await vi.advanceTimersByTimeAsync(3000);
  expect([asked, watching.isIncomplete.value, watching.events.value.length]).toEqual([['0', '8', '40'], true, 2]);
  watching[Symbol.dispose]();
});

test('only the latest events are kept, with truncated values', async () => {
  const lines = Array.from({ length: 5000 }, (_, i) => put(i + 1, 'y'.repeat(1000)));
  const watching = new PrefixWatch('', connections(lines).open);
  void watching.run();
  await vi.advanceTimersByTimeAsync(1000);
  const events = watching.events.value;
  expect([events.length, events[0]?.number, events[0]?.value.length, events[0]?.isTruncated]).toEqual([
    EVENTS_MAX,
    5000,
    300,
    true,
  ]);
  watching[Symbol.dispose]();
});

const created = (revision: number): string =>
  JSON.stringify({ result: { header: { revision: String(revision) }, created: true } });

test('a disconnect during the replay of missed events resumes at the same revision', async () => {
  const { open, asked } = connections([created(6)], [created(50)], [created(50), put(7)], []);
  const watching = new PrefixWatch('', open);
  void watching.run();
  await vi.advanceTimersByTimeAsync(3000);
  expect(asked).toEqual(['0', '7', '7', '8']);
  watching[Symbol.dispose]();
});

test.each([
  ['the watch follows a restored cluster from its new revision', 3, ['0', '21', '4'], 3],
  ['the watch waits for a lagging node', 20, ['0', '21', '21'], undefined],
])('%s', async (_, revision, wanted, wentBackTo) => {
  const { open, asked } = connections([put(20)], [created(3)], []);
  const watching = new PrefixWatch('', open, async () => revision);
  void watching.run();
  await vi.advanceTimersByTimeAsync(3000);
  expect([asked, watching.wentBackTo.value]).toEqual([wanted, wentBackTo]);
  watching[Symbol.dispose]();
});

test('a suspended watch holds no connection, and resumes at the next revision', async () => {
  const { open, asked } = connections([put(7)]);
  const signals: AbortSignal[] = [];
  const watching = new PrefixWatch('', (body, signal) => {
    signals.push(signal);
    return open(body, signal);
  });
  const ended = watching.run();
  await vi.advanceTimersByTimeAsync(300);
  watching.rest();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
  watching.wake();
  await vi.advanceTimersByTimeAsync(0);
  expect(asked).toEqual(['0', '8']);
  watching.rest();
  watching[Symbol.dispose]();
  await ended;
});
