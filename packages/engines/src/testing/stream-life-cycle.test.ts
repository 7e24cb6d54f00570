import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { MemoryStreams } from '../backends/memory/memory-streams.ts';
import type { StreamEvent } from '../features/stream/events.ts';
import { type Sandbox, sandbox } from './sandbox.ts';

const HOUR = 3_600_000;

function openSandbox(): Sandbox {
  const box = sandbox({ ioMaxMs: 0 });
  onTestFinished(() => box.close());
  return box;
}

const numbered = (count: number) => Array.from({ length: count }, (_, body) => ({ key: 'k', body }));

afterEach(() => void vi.restoreAllMocks());

describe('the life cycle of streams', () => {
  it('trims a stream whose producer has ended, from a process that uses another stream', async () => {
    const box = openSandbox();
    const producer = box.instance();
    await producer.stream('chat', { keepMs: HOUR }).append(numbered(3));
    await producer.close();
    const shared = box.instance();
    await shared.stream('other').append(numbered(1));
    await box.advance(HOUR - 1000);
    expect(await shared.streams()).toMatchObject([{ events: 3 }, { events: 1 }]);
    await box.advance(120_000);
    expect(await shared.streams()).toMatchObject([{ events: 0, position: 3 }, { events: 1 }]);
    expect((await shared.backend.streams!.reminders()).earliest).toEqual([]);
  });

  it('applies the default retention of format 1 only to a stream that is appended to or consumed', async () => {
    const box = openSandbox();
    const shared = box.instance();
    const store = shared.backend.streams!;
    const chosen = { appended: undefined, asked: HOUR, kept: undefined, unused: undefined };
    for (const [name, keepMs] of Object.entries(chosen)) {
      await shared.stream(name, { partitions: 1 }).append(numbered(2));
      const value = JSON.stringify({ format: 1, keepMs, trimmed: 0, floors: [0], groups: [] });
      await store.swap(name, [{ set: 'header', slot: 0, expected: 0, version: 1, value }], false);
    }
    await box.advance(8 * 24 * HOUR);
    for (const name of Object.keys(chosen)) await store.remind(name, 0);
    const upgraded = box.instance();
    await upgraded.stream('appended').append(numbered(1));
    await box.advance(HOUR);
    await upgraded.stream('kept', { keepMs: Infinity }).append(numbered(1));
    await upgraded.stream('unused').seek('g', 'latest');
    await upgraded.stream('unused').removeGroup('g');
    await box.advance(30 * 24 * HOUR);
    expect((await upgraded.streams()).map(({ events }) => events)).toEqual([1, 0, 3, 2]);
  });

  it('does not report a versioned stream as deleted while a key is left without its first events', async () => {
    const shared = openSandbox().instance();
    const accounts = shared.stream('accounts', { versioned: true });
    const { trim } = MemoryStreams.prototype;
    await accounts.append(numbered(1));
    const busy = vi.spyOn(MemoryStreams.prototype, 'trim');
    busy.mockImplementation(async function (this: MemoryStreams, ...parameters) {
      await accounts.append(numbered(1));
      await trim.apply(this, parameters);
    });
    await expect(accounts.delete()).rejects.toThrow('only partly deleted');
    busy.mockRestore();
    expect([await accounts.delete(), await accounts.status()]).toEqual([true, undefined]);
  });

  it('stops the consumers of a deleted stream, and leaves nothing behind', async () => {
    const box = openSandbox();
    const onWarning = vi.fn();
    const shared = box.instance({ onWarning });
    const handler = vi.fn();
    shared.stream('chat').consume('g', handler);
    await shared.stream('chat').append(numbered(1));
    await box.advance(1000);
    await box.instance().admin.stream('chat').delete();
    await box.advance(8 * 24 * HOUR);
    expect(onWarning.mock.calls).toMatchObject([[{ message: expect.stringContaining('removed') }]]);
    expect((await shared.backend.streams!.load('chat', [{ set: 'removed' }])).records).toEqual([]);
    expect(await shared.admin.streamNames()).toEqual([]);
    await shared.stream('chat').append(numbered(1));
    await box.advance(1000);
    expect(handler).toHaveBeenCalledOnce();
  });

  it('creates a lost group again, without skipping events whose positions were used before', async () => {
    const box = openSandbox();
    const shared = box.instance({ onWarning() {} });
    const store = shared.backend.streams!;
    const orders = shared.stream<number>('orders', { partitions: 1 });
    await orders.append(numbered(3));
    await box.advance(1000);
    const seen: number[] = [];
    orders.consume('g', ({ body }) => seen.push(body), { from: 'latest' });
    await box.advance(1000);
    const [header] = (await store.load('orders', [{ set: 'header' }])).records;
    await store.trim('orders', 3, header!.version);
    await store.remove('orders', 3, header!.version);
    await box.instance().stream('orders', { partitions: 1 }).append(numbered(4));
    await box.advance(5000);
    expect(seen).toEqual([0, 1, 2, 3]);
  });

  it('passes over the events before a start time in the future', async () => {
    const box = openSandbox();
    const orders = box.instance().stream<string>('orders');
    const seen: string[] = [];
    orders.consume('g', ({ body }) => seen.push(body), { from: new Date(+box.now() + HOUR) });
    for (const body of ['early', 'in time']) {
      await box.advance(0.75 * HOUR);
      await orders.append([{ key: 'k', body }]);
    }
    await box.advance(1000);
    expect([seen, await orders.groups()]).toMatchObject([['in time'], [{ lag: 0 }]]);
  });

  it('refuses retention and misused versions, ids and keys', async () => {
    const shared = openSandbox().instance();
    const accounts = shared.stream('accounts', { versioned: true });
    const calls = [
      async () => shared.stream('accounts', { versioned: true, keepMs: HOUR }),
      () => shared.stream('plain').append(numbered(1), { expectedVersion: 0 }),
      () => accounts.append([...numbered(1), { key: 'other', body: 1 }], { expectedVersion: 0 }),
      () => accounts.append(numbered(1), { expectedVersion: -1 }),
      () => accounts.append([{ id: 'with a space', key: 'k', body: 1 }]),
      () => accounts.append(numbered(1), { whenUsed: 'skip' as never }),
      async () => accounts.read({ key: undefined as never }).next(),
    ];
    for (const call of calls) await expect(call()).rejects.toMatchObject({ code: 'invalid-argument' });
  });
});

describe('live readers', () => {
  it('share their requests, and one that is slow misses nothing', async () => {
    const box = openSandbox();
    const shared = box.instance();
    const chat = shared.stream<number>('chat');
    const readers = Array.from({ length: 50 }, () => chat.read({ follow: true }));
    const nextOfAll = async (count: number): Promise<unknown> => {
      const waiting = Promise.all(readers.map((reader) => reader.next()));
      await box.advance(0);
      await chat.append(numbered(count));
      return (await waiting).map(({ value }) => value?.position);
    };
    await nextOfAll(1);
    const read = vi.spyOn(MemoryStreams.prototype, 'read');
    expect(await nextOfAll(2500)).toEqual(Array(50).fill(2));
    expect(read).toHaveBeenCalled();
    expect(read.mock.calls.length).toBeLessThanOrEqual(2);
    for (const reader of readers.slice(0, 2)) {
      const positions: number[] = [];
      while (positions.length < 2499) positions.push(((await reader.next()).value as StreamEvent).position);
      expect(positions).toEqual(Array.from({ length: 2499 }, (_, index) => index + 3));
    }
  });

  it('do not get the events of a deleted stream from an earlier reader', async () => {
    const box = openSandbox();
    const chat = box.instance().stream<string>('chat');
    const idle = chat.read({ follow: true }).next();
    await box.advance(0);
    await chat.append(['old', 'older'].map((body) => ({ key: 'k', body })));
    await idle;
    await chat.delete();
    const first = chat.read({ key: 'k', follow: true }).next();
    await box.advance(0);
    await chat.append([{ key: 'k', body: 'new' }]);
    expect((await first).value).toMatchObject({ body: 'new', position: 1 });
  });

  it.each([
    ['a key without events', { key: 'other' }, 0],
    ['a position', { after: 2 }, 0],
    ['expired events', {}, 2 * HOUR],
  ])('that wait after %s notice that the stream was deleted and created again', async (_what, options, ageMs) => {
    const box = openSandbox();
    const shared = box.instance();
    const chat = shared.stream('chat', { keepMs: HOUR });
    await chat.append(numbered(2));
    await box.advance(ageMs);
    // Like a reader that polls, it does not see the stream while that is empty.
    vi.spyOn(MemoryStreams.prototype, 'wakeups').mockImplementation(async function* () {});
    const reader = chat.read({ ...options, follow: true });
    const result = reader.next().catch((error: unknown) => error);
    await box.advance(0);
    await chat.delete();
    await chat.append([1, 2, 3].map((body) => ({ key: 'other', body })));
    await box.advance(10_000);
    expect(await result).toMatchObject({ code: 'mismatch' });
  });

  it('end their wait when the iterator is ended', async () => {
    const box = openSandbox();
    const reader = box.instance().stream('chat').read({ follow: true });
    const waiting = reader.next();
    await box.advance(1000);
    expect([await reader.return(), await waiting]).toMatchObject([{ done: true }, { done: true }]);
  });
});

describe('consumers', () => {
  it('try a failed batch whole, then halve it, and grow back', async () => {
    const box = openSandbox();
    const clicks = box.instance({ onWarning() {} }).stream('clicks');
    await clicks.append(numbered(250));
    const sizes: number[] = [];
    const write = (events: readonly unknown[]): void => {
      if (sizes.push(events.length) <= 3) throw new Error('the connection was reset');
    };
    clicks.consumeBatches('g', write, { sizeMax: 80 });
    await box.advance(60_000);
    expect(sizes).toEqual([80, 80, 40, 20, 40, 80, 80, 30]);
  });

  it('start the replay after a seek when the old batch has ended', async () => {
    const box = openSandbox();
    const prices = box.instance().stream('prices', { partitions: 1 });
    await prices.append(numbered(3));
    const seen: number[] = [];
    const { promise: gate, resolve: open } = Promise.withResolvers<void>();
    const handle = ({ position }: StreamEvent) => (seen.push(position) === 1 ? gate : undefined);
    for (const _ of [1, 2]) box.instance().stream('prices').consume('g', handle, { concurrentMax: 1 });
    await box.advance(0);
    await prices.seek('g', 'earliest');
    await box.advance(500);
    open();
    await box.advance(2000);
    expect(seen).toEqual([1, 2, 3, 1, 2, 3]);
  });

  it('can await stop() in their own handler, and then do not count as caught up', async () => {
    const box = openSandbox();
    const imports = box.instance().stream('imports');
    await imports.append(numbered(2));
    const consumer = imports.consume('g', () => consumer.stop());
    const caughtUp = consumer.stopWhenCaughtUp().catch(({ code }) => code);
    await box.advance(2000);
    expect([await caughtUp, await imports.groups()]).toMatchObject(['closed', [{ position: 1 }]]);
  });
});
