import { EngineError } from '@quorate/engines';
import type { DataChange, DataItem, DataPage, DataRange, DataRevision } from '@quorate/engines/etcd';
import { expect, test, vi } from 'vitest';
import type { Side } from './side.ts';
import { type TransferOptions, transfer } from './transfer.ts';

const ALL: DataRange = { key: Buffer.alloc(1), end: Buffer.alloc(1) };

/** An in-memory cluster that keeps its history. */
class MemorySide implements Side {
  readonly history: DataRevision[] = [];
  readonly leases = new Map<bigint, number>();
  compacted = 0n;
  /** Called before each page is read. */
  beforePage: () => void = () => {};
  readonly #id: string;
  #wake: () => void = () => {};

  constructor(id: string) {
    this.#id = id;
  }

  get revision(): bigint {
    return this.history.at(-1)?.revision ?? 1n;
  }

  commit(...changes: DataChange[]): void {
    this.history.push({ revision: this.revision + 1n, changes });
    this.#wake();
  }

  put(key: string, value: string, lease = 0n): void {
    this.commit({ kind: 'put', key: Buffer.from(key), value: Buffer.from(value), lease });
  }

  remove(key: string): void {
    this.commit({ kind: 'delete', key: Buffer.from(key) });
  }

  #itemsAt(revision: bigint): DataItem[] {
    const items = new Map<string, DataItem>();
    for (const { revision: at, changes } of this.history) {
      for (const change of at > revision ? [] : changes) {
        if (change.kind === 'put') items.set(String(change.key), change);
        else items.delete(String(change.key));
      }
    }
    return [...items.values()].sort((a, b) => Buffer.compare(a.key, b.key));
  }

  get content(): string[] {
    return this.#itemsAt(this.revision).map(
      ({ key, value, lease }) => `${key}=${value}${lease > 0n ? `@${lease}` : ''}`,
    );
  }

  async clusterId(): Promise<string> {
    return this.#id;
  }

  async page({ key }: DataRange, revision: bigint, limit: number): Promise<DataPage | undefined> {
    if (limit > 0) this.beforePage();
    if (revision !== 0n && revision < this.compacted) return undefined;
    const items = this.#itemsAt(revision === 0n ? this.revision : revision).filter(
      (item) => Buffer.compare(item.key, key) >= 0,
    );
    // Use small pages to exercise pagination.
    const some = items.slice(0, Math.min(limit, 3));
    return { items: some, more: some.length < items.length, count: items.length, revision: this.revision };
  }

  async hasLater(_range: DataRange, after: bigint): Promise<boolean> {
    return this.history.some(({ revision, changes }) => revision > after && changes.some(({ kind }) => kind === 'put'));
  }

  async write(changes: readonly DataChange[]): Promise<void> {
    this.commit(...changes);
  }

  async leaseSeconds(id: bigint): Promise<number> {
    return this.leases.get(id) ?? 0;
  }

  async grant(id: bigint, seconds: number): Promise<void> {
    this.leases.set(id, seconds);
  }

  async keepAlive(id: bigint): Promise<number> {
    return this.leases.get(id) ?? 0;
  }

  async *changes(_range: DataRange, from: bigint, signal: AbortSignal): AsyncGenerator<DataRevision | undefined> {
    signal.addEventListener('abort', () => this.#wake());
    for (let next = from; !signal.aborted;) {
      if (next < this.compacted) {
        yield undefined;
        return;
      }
      const revision = this.history.find((one) => one.revision >= next);
      if (revision === undefined) {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
        continue;
      }
      next = revision.revision + 1n;
      yield revision;
    }
  }
}

function pair() {
  const [source, target] = [new MemorySide('1'), new MemorySide('2')];
  const notices: string[] = [];
  const run = (more: Partial<TransferOptions> = {}) =>
    transfer({
      ...{
        source,
        target,
        names: { source: 'etcd', target: 'the cluster' },
        range: ALL,
        ownLeaseId: (id) => id + 100n,
      },
      ...{ resume: false, dryRun: false, follow: false, signal: new AbortController().signal },
      ...{ progress() {}, onCaughtUp() {}, notice: (text) => notices.push(text) },
      ...more,
    });
  return { source, target, notices, run };
}

test('copies all keys and maps their lease IDs', async () => {
  const { source, target, run } = pair();
  source.leases.set(7n, 60);
  for (let i = 0; i < 10; i++) source.put(`k${i}`, `${i}`, i % 5 === 0 ? 7n : 0n);
  expect(await run()).toMatchObject({ keys: 10, written: 10, deleted: 0, revision: 11n });
  expect(target.content).toEqual(source.content.map((text) => text.replace('@7', '@107')));
  expect([...target.leases]).toEqual([[107n, 60]]);
});

test('skips a key whose lease has expired', async () => {
  const { source, target, run } = pair();
  source.put('gone', '1', 7n);
  source.put('here', '1');
  await run();
  expect(target.content).toEqual(['here=1']);
});

test('rejects a target that is not empty or is the source', async () => {
  const { source, target, run } = pair();
  target.put('mine', '1');
  await expect(run()).rejects.toThrow(/^the cluster is not empty: it has 1 keys in that range\..*--continue/);
  expect(target.content).toEqual(['mine=1']);
  await expect(run({ target: source })).rejects.toThrow('etcd and the cluster are the same cluster');
});

test('names a key that is too large for the target', async () => {
  const { source, target, run } = pair();
  source.put('small', '1');
  source.put('vast', 'x'.repeat(2_000_000));
  const write = target.write.bind(target);
  target.write = async (changes) => {
    const isLarge = changes.some((change) => change.kind === 'put' && change.value.length > 1_500_000);
    if (isLarge) throw new EngineError('refused', 'etcd: etcdserver: request is too large');
    await write(changes);
  };
  await expect(run()).rejects.toThrow(/^the key vast has 2000000 bytes, which exceeds the target's request size limit/);
  expect(target.content).toEqual(['small=1']);
});

test('resuming writes the differences and deletes keys that only the target has', async () => {
  const { source, target, run } = pair();
  for (const key of ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']) source.put(key, '1');
  for (const key of ['0', 'a', 'b', 'bb', 'e', 'z1', 'z2', 'z3', 'z4']) target.put(key, key === 'b' ? 'old' : '1');
  expect(await run({ resume: true, dryRun: true })).toMatchObject({ written: 6, deleted: 6 });
  expect(target.content).toHaveLength(9);
  expect(await run({ resume: true })).toMatchObject({ keys: 8, written: 6, deleted: 6 });
  expect(target.content).toEqual(source.content);
  expect(await run({ resume: true })).toMatchObject({ written: 0, deleted: 0 });
});

test('recovers from compaction by comparing both sides, and gives up after five attempts', async () => {
  const { source, target, notices, run } = pair();
  for (let i = 0; i < 10; i++) source.put(`k${i}`, '1');
  let pages = 0;
  source.beforePage = () => {
    pages += 1;
    if (pages !== 3) return;
    source.put('k0', '2');
    source.remove('k1');
    source.compacted = source.revision;
  };
  expect(await run()).toMatchObject({ keys: 9 });
  expect(target.content).toEqual(source.content);
  expect(notices).toEqual(['etcd has compacted revisions that were not copied yet: comparing both sides again']);
  source.beforePage = () => {
    source.put('k0', '3');
    source.compacted = source.revision;
  };
  await expect(run({ resume: true })).rejects.toThrow(
    /^etcd compacted revision \d+ before it had been copied, 5 times/,
  );
});

test('follows changes revision by revision, across a compaction, until it is stopped', async () => {
  const { source, target, notices, run } = pair();
  source.put('a', '1');
  const end = new AbortController();
  const reached = new Map<bigint, () => void>();
  const upTo = (revision: bigint) => new Promise<void>((resolve) => reached.set(revision, resolve));
  const begun = upTo(2n);
  const running = run({ follow: true, signal: end.signal, onCaughtUp: (revision) => reached.get(revision)?.() });
  await begun;
  const put = (key: string): DataChange => ({ kind: 'put', key: Buffer.from(key), value: Buffer.from('2'), lease: 0n });
  const followed = upTo(4n);
  source.commit(put('b'), put('c'), { kind: 'delete', key: Buffer.from('a') });
  source.put('b', '3');
  await followed;
  expect(target.history.slice(-2).map(({ changes }) => changes.length)).toEqual([3, 1]);
  expect(target.content).toEqual(['b=3', 'c=2']);
  const compared = upTo(7n);
  source.compacted = 7n;
  source.history.push({ revision: 5n, changes: [put('d')] }, { revision: 6n, changes: [put('e')] });
  source.remove('c');
  await compared;
  end.abort();
  expect(await running).toMatchObject({ revision: 7n });
  expect(target.content).toEqual(source.content);
  expect(notices).toHaveLength(1);
});

test.each([
  ['has more', true, /^the copy is behind, etcd has changes after revision 2: .*--continue$/],
  ['was restored', true, /^the copy is behind/],
  ['has less', true, /^the copy is behind/],
  ['is away', true, /^the copy may be behind, by changes after revision 2/],
  ['has changed other keys', undefined, /^$/],
])('on stopping, reports whether the copy is behind a source that %s', async (how, isBehind, output) => {
  const { source, notices, run } = pair();
  const end = new AbortController();
  const onCaughtUp = (revision: bigint): void => {
    if (revision === 1n) return source.put('a', '1');
    end.abort();
    if (how === 'has more') source.put('a', '2');
    else if (how === 'was restored') source.history.pop();
    else if (how === 'has less') source.remove('a');
    else if (how === 'is away') source.page = () => Promise.reject(new EngineError('unavailable', 'away'));
    else source.page = async () => ({ items: [], more: false, count: 1, revision: 9n });
  };
  const outcome = await run({ follow: true, signal: end.signal, onCaughtUp });
  expect([outcome.written, outcome.isBehind]).toEqual([1, isBehind]);
  expect(notices.join()).toMatch(output);
});

test('copies keys again if their lease expired only in the target, and renews it at the end', async () => {
  const { source, target, notices, run } = pair();
  source.leases.set(7n, 1);
  source.put('a', '1', 7n);
  const end = new AbortController();
  const keepAlive = vi.spyOn(target, 'keepAlive');
  const onCaughtUp = (): void => {
    keepAlive.mockClear();
    if (notices.length > 0) end.abort();
    else if (target.leases.delete(107n)) target.remove('a');
  };
  expect((await run({ follow: true, signal: end.signal, onCaughtUp })).isBehind).toBeUndefined();
  expect([target.content, notices]).toEqual([['a=1@107'], [expect.stringMatching(/lost the keys of a lease/)]]);
  expect(keepAlive).toHaveBeenCalled();
});

test('restarts a broken watch after a read, and applies only the last change to a key in a revision', async () => {
  const { source, target, run } = pair();
  const end = new AbortController();
  const page = vi.spyOn(source, 'page');
  const put = { kind: 'put', key: Buffer.from('a'), value: Buffer.from('1'), lease: 0n } as const;
  vi.spyOn(source, 'changes').mockImplementationOnce(() => {
    page.mockImplementationOnce(async () => void source.commit({ kind: 'delete', key: put.key }, put));
    throw new EngineError('unavailable', 'away');
  });
  await run({ follow: true, signal: end.signal, onCaughtUp: (revision) => revision === 2n && end.abort() });
  expect(target.history.map(({ changes }) => changes)).toEqual([[put]]);
});

test.each([
  ['write', /may have been applied after later ones/],
  ['keepAlive', /has not renewed the leases/],
] as const)('reports an unanswered %s at the end', async (call, output) => {
  const { source, target, notices, run } = pair();
  source.leases.set(7n, 60);
  source.put('a', '1', 7n);
  const away = new EngineError('unavailable', 'away');
  if (call === 'write') vi.spyOn(target, call).mockRejectedValueOnce(away);
  else vi.spyOn(target, call).mockRejectedValue(away);
  const end = new AbortController();
  expect(await run({ follow: true, signal: end.signal, onCaughtUp: () => end.abort() })).toMatchObject({
    isBehind: true,
  });
  expect(notices.join()).toMatch(output);
  if (call === 'keepAlive') await expect(run({ resume: true })).rejects.toThrow(output);
});

test('the final renewal skips expired leases and renews the shortest last', async () => {
  const { source, target, run } = pair();
  for (const id of [1n, 2n, 3n]) {
    source.leases.set(id, 60 * Number(id));
    source.put(`k${id}`, '1', id);
  }
  const [keepAlive, end] = [vi.spyOn(target, 'keepAlive'), new AbortController()];
  const onCaughtUp = (): void => {
    keepAlive.mockClear();
    source.leases.delete(2n);
    end.abort();
  };
  await run({ follow: true, signal: end.signal, onCaughtUp });
  expect(keepAlive.mock.calls).toEqual([[103n], [101n]]);
});

test('a change whose lease has expired on both sides does not block later changes', async () => {
  const { source, target, run } = pair();
  source.leases.set(7n, 1);
  const [write, end] = [target.write.bind(target), new AbortController()];
  target.write = async (changes) => {
    if (!changes.some((change) => change.kind === 'put' && change.lease !== 0n)) return write(changes);
    if (source.leases.delete(7n)) source.put('a', '2');
    throw new EngineError('unavailable', 'etcd: etcdserver: requested lease not found', { outcome: 'not-applied' });
  };
  const onCaughtUp = (revision: bigint): void => {
    if (revision === 1n) source.put('a', '1', 7n);
    if (revision === 3n) end.abort();
  };
  await run({ follow: true, signal: end.signal, onCaughtUp });
  expect(target.content).toEqual(['a=2']);
});
