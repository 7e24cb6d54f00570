import { expect, test, vi } from 'vitest';
import { DEFAULT_LIMITS } from '../definition/limits.ts';
import type { WorkflowScope } from '../definition/scope.ts';
import { jobIdOf, queueOf } from '../storage/format/run.ts';
import { InboxWriter } from '../storage/inbox-writer.ts';
import { simulated } from '../workflow.fixture.ts';

async function collect(wf: WorkflowScope, seen: unknown[]): Promise<unknown[]> {
  const value = await wf.receive('item');
  return value === 'end' ? seen : wf.restart([...seen, value]);
}

test('unreceived signals keep their order across restarts, and result() waits for the last generation', () =>
  simulated(async ({ shared, pass, warnings }) => {
    const lists = shared.workflow('lists', collect);
    expect([await lists.start('l', []), await lists.start('l', [])]).toEqual([true, false]);
    await Promise.all([0, 1, 2, 3, 4].map((each) => lists.signal('l', 'item', each)));
    lists.work();
    for (const each of [5, 6, 7, 8, 9, 'end']) await lists.signal('l', 'item', each);
    expect(await lists.result('l')).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
    await pass(1000);
    expect(await lists.start('l', [])).toBe(false);
    expect(await lists.get('l')).toMatchObject({ restarts: 10, signals: [], steps: [{ result: 'end' }] });
    expect((await lists.replay(['l'])).mismatches).toEqual([]);
    expect(warnings).toEqual([]);
  }));

test('a signal that is repeated while a restart carries it over keeps its place and its value', () =>
  simulated(async ({ shared, backend, open }) => {
    const lists = shared.workflow('lists', collect);
    const sender = open().shared.workflow('lists', collect);
    const send = (dedupeKey: string, value: string = dedupeKey) =>
      sender.signal('l', 'item', value, { dedupeKey, whenUsed: 'ignore' });
    await lists.start('l', []);
    for (const key of ['a', 'b']) await send(key);
    const post = backend.queues.post.bind(backend.queues);
    // The worker's first write is the copy of the second signal.
    vi.spyOn(backend.queues, 'post').mockImplementationOnce(async (queue, writes) => {
      await send('c');
      await send('b', 'repeat');
      await send('end');
      return post(queue, writes);
    });
    lists.work();
    expect(await lists.result('l')).toEqual(['a', 'b', 'c']);
  }));

test('a dedupeKey holds across restarts', () =>
  simulated(async ({ shared, pass }) => {
    const lists = shared.workflow('lists', collect);
    lists.work();
    await lists.start('l', []);
    for (const key of ['a', 'a', 'b', 'a', 'end']) {
      await lists.signal('l', 'item', key, { dedupeKey: key });
      await pass(1000);
    }
    expect(await lists.result('l')).toEqual(['a', 'b']);
    await expect(lists.signal('l', 'item', 'a', { dedupeKey: 'a' })).resolves.toBeUndefined();
  }));

test('the limits apply to each generation, and a signal that is never received is carried along once', () =>
  simulated(async ({ shared, pass }) => {
    const lists = shared.workflow('lists', collect, { entriesMax: 10, sizeMaxBytes: 2000 });
    lists.work();
    await lists.start('l', []);
    await lists.signal('l', 'other', 7n);
    for (let round = 0; round < 50; round++) {
      await lists.signal('l', 'item', round);
      await pass(100);
    }
    expect(await lists.get('l')).toMatchObject({ restarts: 50, signals: [{ name: 'other', value: 7n }] });
  }));

test('each generation has its own keys and children, and ignores the late result of an earlier child', () =>
  simulated(async ({ shared }) => {
    const keys = new Set<string>();
    const child = shared.workflow('child', async (wf, round: number) => {
      await wf.sleep('work', round === 0 ? 5000 : 10_000, { cleanup: true });
      return wf.id;
    });
    const parent = shared.workflow('parent', async (wf, round: number) => {
      await wf.step('key', ({ key }) => void keys.add(key));
      if (round === 1) return wf.child('c', child, round);
      await wf.race([wf.child('c', child, round), wf.sleep('patience', 1000)]);
      return wf.restart(1);
    });
    for (const each of [child, parent]) each.work();
    await parent.start('p', 0);
    expect(await parent.result('p')).toBe('parent/p/c~r1');
    expect((await parent.get('p'))!.steps[1]!.child!.id).toBe('parent/p/c~r1');
    expect(keys.size).toBe(2);
  }));

test('a restart takes the newest version', () =>
  simulated(async ({ shared, open }) => {
    await shared.workflow('lists', collect).start('l', []);
    const next = open().shared.workflow('lists', async (_, seen: unknown[]) => `new ${seen}`, {
      version: 2,
      before: { 1: collect },
    });
    next.work();
    await next.signal('l', 'item', 1);
    expect(await next.result('l')).toBe('new 1');
  }));

test('a cancellation that comes too late for one generation ends the next', () =>
  simulated(async ({ shared }) => {
    const lists = shared.workflow('lists', collect);
    await lists.start('l', []);
    await lists.work().stopWhenEmpty();
    await lists.signal('l', 'item', 1);
    await lists.cancel('l');
    await lists.work().stopWhenEmpty();
    expect(await lists.get('l')).toMatchObject({ state: 'cancelled', input: [1] });
  }));

test('a function that does not return its restart is stuck', () =>
  simulated(async ({ shared }) => {
    const forgetful = shared.workflow('forgetful', async (wf) => {
      await wf.restart();
    });
    forgetful.work();
    await forgetful.start('f');
    await expect(forgetful.result('f')).rejects.toThrow('must return its result');
  }));

test('no signal is lost or repeated when a worker loses its connection at any request of a restart', () =>
  simulated(async ({ shared, open, backend, pass }) => {
    const lists = shared.workflow('lists', collect);
    for (let failing = 1; failing <= 40; failing++) {
      const id = String(failing);
      await lists.start(id, []);
      await Promise.all([1, 2, 3].map((each) => lists.signal(id, 'item', each)));
      const doomed = open();
      let requests = 0;
      const spies = (['exchange', 'append', 'post', 'load'] as const).map((method) => {
        const port = backend.queues as unknown as Record<string, (...parameters: unknown[]) => unknown>;
        const original = port[method]!.bind(port);
        return vi.spyOn(port, method).mockImplementation((...parameters) => {
          if (++requests === failing) doomed.link.set('cut');
          return original(...parameters);
        });
      });
      doomed.shared.workflow('lists', collect).work();
      await pass(100);
      for (const spy of spies) spy.mockRestore();
      doomed.link.set('cut');
      for (const each of [4, 'end']) await lists.signal(id, 'item', each);
      const worker = lists.work();
      expect(await lists.result(id)).toEqual([1, 2, 3, 4]);
      await Promise.all([worker.stop(), doomed.shared.close({ timeoutMs: 0 })]);
    }
  }));

test('a copy from a worker that has lost the run does not revive a signal that a failover has lost', () =>
  simulated(async ({ shared, backend }) => {
    const lists = shared.workflow('lists', collect);
    await lists.start('l', []);
    await lists.signal('l', 'item', 'older');
    const copy = { kind: 'signal', id: 'key k', name: 'item', value: 'lost', atMs: 0, carriedBy: 'another restart' };
    const write = { id: jobIdOf('lists', 'l'), record: JSON.stringify([copy]), isUrgent: false };
    expect(await backend.queues.post(queueOf('lists'), [write])).toEqual(['stored']);
    expect((await lists.get('l'))!.signals).toMatchObject([{ value: 'older' }]);
    await lists.signal('l', 'item', 'sent again', { dedupeKey: 'k' });
    await lists.signal('l', 'item', 'end');
    lists.work();
    expect(await lists.result('l')).toEqual(['older', 'sent again']);
  }));

test('the copies of a restart share a record with no other message', () =>
  simulated(async ({ env }) => {
    const records: string[] = [];
    const writer = new InboxWriter({
      env,
      timeoutMs: 1000,
      limitsOf: async () => DEFAULT_LIMITS,
      send: async (writes) => {
        records.push(...writes.map(({ record }) => record));
        return writes.map(() => 'stored');
      },
    });
    const restarts = [undefined, 'a', 'a', 'b', undefined];
    await Promise.all(
      restarts.map((carriedBy, index) => writer.post('job', { text: String(index), isUrgent: false, carriedBy })),
    );
    expect(records).toEqual(['[0]', '[1,2]', '[3]', '[4]']);
  }));

test('a restart carries both an unreceived signal and a cancellation that has come too late', () =>
  simulated(async ({ shared, pass }) => {
    const rounds = shared.workflow('rounds', async (wf) => {
      await wf.race([wf.step('slow', () => pass(2000)), wf.sleep('limit', 100)]);
      return wf.restart(undefined);
    });
    rounds.work();
    await rounds.start('1');
    await pass(1000);
    await rounds.signal('1', 'note');
    await rounds.cancel('1');
    await expect(rounds.result('1')).rejects.toMatchObject({ reason: 'run-cancelled' });
    expect(await rounds.get('1')).toMatchObject({ restarts: 1, signals: [{ name: 'note' }] });
  }));
