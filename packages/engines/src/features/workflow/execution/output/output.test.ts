import { expect, test, vi } from 'vitest';
import { Coordinator } from '../../../../coordinator.ts';
import type { Backend } from '../../../../ports/backend.ts';
import { EncodedValue } from '../../../../runtime/values/codec.ts';
import type { WorkflowStepAttempt } from '../../definition/scope.ts';
import type { WorkflowChunk } from '../../queries/output-reader.ts';
import { jobIdOf } from '../../storage/format/run.ts';
import type { Port } from '../../storage/run-store.ts';
import { DAY, permanent, simulated, untilAborted } from '../../workflow.fixture.ts';

async function all<T>(chunks: AsyncIterable<WorkflowChunk<T>>): Promise<WorkflowChunk<T>[]> {
  const found = [];
  for await (const chunk of chunks) found.push(chunk);
  return found;
}

const valuesOf = async (chunks: AsyncIterable<WorkflowChunk>): Promise<unknown[]> =>
  (await all(chunks)).map(({ value }) => value);

const portOf = ({ queues }: Pick<Backend, 'queues'>): Port => queues as Port;

const numbers = (count: number): number[] => [...Array(count).keys()];

/** Emits nothing before its signal, and does not end without a second one. */
const paused = (shared: Coordinator, work: (attempt: WorkflowStepAttempt) => unknown, outputMaxBytes?: number) =>
  shared.workflow(
    'chats',
    async (wf) => {
      await wf.receive('go');
      await wf.step('model', work);
      await wf.receive('end');
    },
    { outputMaxBytes },
  );

test('a reader continues after any position, in another instance', () =>
  simulated(async ({ shared, open, pass }) => {
    const chats = shared.workflow('chats', (wf) =>
      wf.step('model', async ({ emit }) => {
        for (const n of numbers(9)) {
          emit(n);
          if (n % 3 === 2) await pass(10);
        }
      }),
    );
    chats.work();
    await chats.start('a', undefined);
    const chunks = await all(chats.output('a'));
    expect(chunks.map(({ value, index }) => [value, index])).toEqual(numbers(9).map((n) => [n, n]));
    const other = open().shared.admin.workflow('chats');
    for (const [at, { position }] of chunks.entries())
      expect(await all(other.output('a', { after: position }))).toEqual(chunks.slice(at + 1));
  }));

test('a burst is written in one request, and takes no journal entry', () =>
  simulated(async ({ shared, backend }) => {
    const appends = vi.spyOn(portOf(backend), 'appendOutput');
    const chats = shared.workflow('chats', (wf) => wf.step('model', ({ emit }) => numbers(5000).forEach(emit)), {
      entriesMax: 4,
    });
    chats.work();
    await chats.start('a', undefined);
    expect(await valuesOf(chats.output('a'))).toEqual(numbers(5000));
    expect(appends).toHaveBeenCalledTimes(1);
    expect((await chats.history('a')).journal).toHaveLength(1);
  }));

test('the result of a step waits for its chunks', () =>
  simulated(async ({ shared, backend, pass }) => {
    const { appendOutput } = portOf(backend);
    portOf(backend).appendOutput = (...parameters) => pass(3000).then(() => appendOutput(...parameters));
    const chats = shared.workflow('chats', (wf) => wf.step('model', ({ emit }) => emit('hello')));
    chats.work();
    await chats.start('a', undefined);
    await pass(2900);
    expect((await chats.get('a'))?.steps).not.toMatchObject([{ state: 'done' }]);
    await chats.result('a');
    expect(await valuesOf(chats.output('a', { follow: false }))).toEqual(['hello']);
  }));

test('the attempt of a chunk rises after a failure and after a crash, while other steps emit', () =>
  simulated(async ({ open, pass }) => {
    const define = (shared: Coordinator, isDoomed: boolean) =>
      shared.workflow('chats', (wf) =>
        Promise.all([
          wf.step('model', async (step) => {
            step.emit('a');
            step.emit('b');
            if (step.attempt === 1) throw new Error('reset');
            if (isDoomed) await untilAborted(step);
          }),
          wf.step('search', ({ emit }) => pass(3000).then(() => emit('found'))),
        ]),
      );
    const doomed = open();
    const first = define(doomed.shared, true);
    first.work();
    await first.start('a', undefined);
    await pass(4000);
    doomed.link.set('cut');
    const second = define(open().shared, false);
    second.work();
    const chunks = await all(second.output('a'));
    expect(chunks.map(({ step, attempt, index }) => `${step} ${attempt}.${index}`)).toEqual([
      ...['model 1.0', 'model 1.1', 'model 2.0', 'model 2.1'],
      ...['search 1.0', 'model 3.0', 'model 3.1'],
    ]);
    expect(new Set(chunks.map(({ key }) => key)).size).toBe(2);
  }));

test('output and progress outlast a restart and a redrive, and go with the run', () =>
  simulated(async ({ shared }) => {
    let isBroken = true;
    const chats = shared.workflow('chats', async (wf, round: number) => {
      await wf.step('model', ({ emit }) => {
        emit(round);
        if (round === 2 && isBroken) throw permanent('broken');
      });
      if (round === 2) return;
      wf.progress('restarted');
      return wf.restart(2);
    });
    chats.work();
    await chats.start('a', 1);
    await expect(chats.result('a')).rejects.toMatchObject({ reason: 'run-failed' });
    isBroken = false;
    await chats.redrive('a');
    const chunks = await all(chats.output('a'));
    expect(chunks.map(({ value, attempt }) => `${value} in ${attempt}`)).toEqual([
      '1 in 1',
      '2 in 1',
      ' in 1',
      '2 in 2',
    ]);
    expect((await chats.get('a'))?.progress).toBe('restarted');
    await portOf(shared.backend).delete('workflow/chats', [jobIdOf('chats', 'a')]);
    await chats.start('a', 2);
    expect(await valuesOf(chats.output('a'))).toEqual([2]);
  }));

test('a step that has timed out emits nothing more', () =>
  simulated(async ({ shared, pass }) => {
    const late = async ({ emit }: WorkflowStepAttempt): Promise<void> => {
      emit('early');
      await pass(2000);
      emit('late');
    };
    const chats = shared.workflow('chats', async (wf) => {
      await wf.step('model', late, { runMaxMs: 1000, attemptsMax: 1 }).catch(() => {});
      await wf.step('other', () => pass(5000));
    });
    chats.work();
    await chats.start('a', undefined);
    expect(await valuesOf(chats.output('a'))).toEqual(['early', '']);
  }));

test('the oldest output is dropped at the limit, and only a reader that has missed some gets an error', () =>
  simulated(async ({ shared, pass }) => {
    const work = async ({ emit }: WorkflowStepAttempt): Promise<void> => {
      for (const n of numbers(100)) await pass(10).then(() => emit(`${n}`.padEnd(1000)));
    };
    const chats = paused(shared, work, 20_000);
    chats.work();
    await chats.start('a', undefined);
    const live = all(chats.output<string>('a'));
    await chats.signal('a', 'go');
    await chats.signal('a', 'end');
    const chunks = await live;
    expect(chunks.map(({ value }) => Number(value))).toEqual(numbers(100));
    const kept = await all(chats.output('a'));
    expect(kept.length).toBeGreaterThan(10);
    expect(kept.length).toBeLessThan(20);
    expect(await all(chats.output('a', { after: chunks.at(-kept.length - 1)!.position }))).toEqual(kept);
    await expect(all(chats.output('a', { after: chunks.at(-kept.length - 2)!.position }))).rejects.toMatchObject({
      reason: 'trimmed',
    });
  }));

test('a reader that was waiting for the first chunk gets an error if that has been dropped', () =>
  simulated(async ({ shared, open, pass }) => {
    const chats = paused(shared, ({ emit }) => numbers(100).forEach(() => void emit('x'.repeat(1000))), 20_000);
    chats.work();
    await chats.start('a', undefined);
    const reader = open();
    const reading = all(reader.shared.admin.workflow('chats').output('a'));
    await pass(100);
    reader.link.set('cut');
    await chats.signal('a', 'go');
    await pass(5000);
    reader.link.set('pass');
    await expect(reading).rejects.toMatchObject({ reason: 'trimmed' });
  }));

test('chunks that a failover loses behind a claim are written again', () =>
  simulated(async ({ shared, backend, pass }) => {
    const { appendOutput } = portOf(backend);
    let losses = 0;
    portOf(backend).appendOutput = async (...parameters) => (losses-- > 0 ? [true] : appendOutput(...parameters));
    const work = vi.fn(async ({ emit }: WorkflowStepAttempt) => {
      for (const n of numbers(4)) {
        losses = n % 2;
        emit(n);
        await pass(10);
      }
    });
    const chats = shared.workflow('chats', (wf) => wf.step('model', work));
    chats.work();
    await chats.start('a', undefined);
    expect(await valuesOf(chats.output('a'))).toEqual(numbers(4));
    expect(work).toHaveBeenCalledTimes(1);
  }));

test('the readers of an instance share their requests, and idle ones cost almost none', () =>
  simulated(async ({ shared, open, backend, pass }) => {
    const chats = paused(shared, ({ emit }) => emit('hello'));
    chats.work();
    for (const n of numbers(10)) await chats.start(`${n}`, undefined);
    await pass(100);
    const loads = vi.spyOn(portOf(backend), 'load');
    const other = open().shared.admin.workflow('chats');
    const firsts = numbers(200).map((n) => other.output(`${n % 10}`).next());
    await pass(DAY);
    expect(loads.mock.calls.length).toBeLessThan(50);
    expect(Math.max(...loads.mock.calls.map(([, reads]) => reads.length))).toBe(10);
    for (const n of numbers(10)) await chats.signal(`${n}`, 'go');
    expect((await Promise.all(firsts)).map(({ value }) => value?.value)).toEqual(Array(200).fill('hello'));
  }));

test('return() and a signal end a waiting reader, and close() rejects it', () =>
  simulated(async ({ shared, open, backend, pass }) => {
    const chats = paused(shared, () => {});
    await chats.start('a', undefined);
    const [controller, closing] = [new AbortController(), open().shared];
    const returned = chats.output('a');
    const waits = [returned, chats.output('a', { signal: controller.signal })].map((chunks) => chunks.next());
    const closed = expect(all(closing.admin.workflow('chats').output('a'))).rejects.toMatchObject({ code: 'closed' });
    await pass(100);
    controller.abort();
    await Promise.all([returned.return(), closing.close(), closed]);
    expect(await Promise.all(waits)).toMatchObject([{ done: true }, { done: true }]);
    const loads = vi.spyOn(portOf(backend), 'load');
    await pass(DAY);
    expect(loads).not.toHaveBeenCalled();
  }));

test('a reader ends when its run is terminated, and refuses unknown runs and foreign positions', () =>
  simulated(async ({ shared, pass }) => {
    const chats = paused(shared, ({ emit }) => emit('hello'));
    chats.work();
    for (const id of ['a', 'b']) await chats.start(id, undefined).then(() => chats.signal(id, 'go'));
    const reading = all(chats.output('a'));
    await pass(100);
    await chats.terminate('a');
    const [chunk] = await reading;
    await expect(all(chats.output('b', { after: chunk!.position }))).rejects.toMatchObject({ reason: 'trimmed' });
    await expect(all(chats.output('c'))).rejects.toMatchObject({ reason: 'not-found' });
    expect(() => chats.output('a', { after: 'latest' })).toThrow('after must be the position of a chunk');
  }));

test('chunks and progress are stored copies, and go through the codec', () =>
  simulated(async ({ env, backend, shared: plain }) => {
    const codec = { encode: btoa, decode: atob };
    const appends = vi.spyOn(portOf(backend), 'appendOutput');
    const chats = new Coordinator(backend, env, undefined, { codec }).workflow('chats', async (wf) => {
      wf.progress('secret');
      await wf.step('model', ({ emit }) => {
        const value = { secret: 1n };
        emit(value);
        value.secret = 2n;
      });
    });
    chats.work();
    await chats.start('a', undefined);
    expect(await valuesOf(chats.output('a'))).toEqual([{ secret: 1n }]);
    expect(JSON.stringify(appends.mock.calls)).not.toContain('secret');
    const admin = plain.admin.workflow('chats');
    expect(await valuesOf(admin.output('a'))).toEqual([expect.any(EncodedValue)]);
    expect((await admin.get('a'))?.progress).toBeInstanceOf(EncodedValue);
  }));

test('a chunk that is too large fails its step', () =>
  simulated(async ({ shared }) => {
    const chats = shared.workflow('chats', (wf) => wf.step('model', ({ emit }) => emit('x'.repeat(600_000))));
    chats.work();
    await chats.start('a', undefined);
    await expect(chats.result('a')).rejects.toMatchObject({ reason: 'run-failed', cause: { reason: 'too-large' } });
  }));
