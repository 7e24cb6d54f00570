/** Cases for the limits of steps, and for the progress and the output of runs. */

import type { WorkflowScope } from '../../features/workflow/definition/scope.ts';
import { linesOf } from '../../features/workflow/execution/steps/step-lines.ts';
import type { WorkflowChunk } from '../../features/workflow/queries/output-reader.ts';
import { TICKET_QUEUE } from '../../features/workflow/storage/format/run.ts';
import { sleep } from '../../runtime/async/time.ts';
import type { EngineError } from '../../runtime/errors/engine-error.ts';
import { expectEqual, expectThat } from '../expect.ts';
import { type EngineCase, withClients } from '../subject.ts';
import { workflowCase } from './workflow-case.ts';

const QUICK = { pollMs: 50 };

async function read<T>(output: AsyncIterable<T>): Promise<T[]> {
  const chunks = [];
  for await (const chunk of output) chunks.push(chunk);
  return chunks;
}

export const workflowStepCases: readonly EngineCase[] = [
  workflowCase('concurrentMax holds across workers, and waiting uses no attempt', ({ client, queue, subject }) =>
    withClients(subject, 1, async (other) => {
      let running = 0;
      let peak = 0;
      const work = async ({ attempt }: { readonly attempt: number }): Promise<number> => {
        peak = Math.max(peak, ++running);
        await sleep(subject.env, 40);
        running--;
        return attempt;
      };
      const limits = { concurrencyKey: queue.name, concurrentMax: 2 };
      const [calls, same] = [client, other].map(({ shared }) =>
        shared.workflow(queue.name, (wf) => wf.step('call', work, limits)),
      );
      calls!.work(QUICK);
      await using _ = same!.work(QUICK);
      const ids = ['a', 'b', 'c', 'd', 'e', 'f'];
      await Promise.all(ids.map((id) => calls!.start(id, undefined)));
      expectEqual(await Promise.all(ids.map((id) => calls!.result(id))), [1, 1, 1, 1, 1, 1], 'the attempts');
      expectThat(peak <= 2, `${peak} steps ran at once`);
    }),
  ),

  workflowCase('keys alternate at a rate limit', async ({ client, queue, until }) => {
    const served: string[] = [];
    const rateLimit = client.shared.limit(queue.name, { perSecond: 0.001, burst: 1 });
    const calls = client.shared.workflow(queue.name, (wf, tenant: string) =>
      wf.step('call', () => void served.push(tenant), { rateLimit, concurrencyKey: `${queue.name} ${tenant}` }),
    );
    calls.work(QUICK);
    await rateLimit.acquire();
    // The step at the head of the line sleeps until the next token, which is later than the others look at their
    // places.
    const hasHead = async (): Promise<boolean> => {
      const { jobs } = await client.shared.backend.queues!.list(`workflow/${queue.name}`, 'delayed', 10);
      return jobs.some(({ runAtMs = 0, addedAtMs }) => runAtMs - addedAtMs > 900_000);
    };
    for (const [index, tenant] of ['large', 'large', 'large', 'small'].entries()) {
      await calls.start(`${index}`, tenant);
      await until('the wait', async () => (await calls.get(`${index}`))?.steps.length === 1);
      await until('a slot for the first step', hasHead);
    }
    // A step is listed as waiting before it has reached the line of the rate limit.
    const { key } = linesOf('', { rateLimit }).at(-1)!;
    await until('the first step of each key to be in line', async () => {
      const { ids } = await client.shared.backend.queues!.listKey(TICKET_QUEUE, key, 10);
      return ids.length === 2;
    });
    await rateLimit.reset();
    await calls.cancel('0');
    await until('a step', async () => served.length > 0);
    expectEqual(served, ['small'], 'the step that follows the first one of the backlog');
    for (const id of ['1', '2']) await calls.terminate(id);
  }),

  workflowCase('a step that waits for its rate limit frees its worker, and can be cancelled', async (world) => {
    const { client, queue, until } = world;
    const rateLimit = client.shared.limit(queue.name, { perSecond: 0.001, burst: 1 });
    const calls = client.shared.workflow(queue.name, (wf, isLimited: boolean) =>
      wf.step('call', () => 'called', isLimited ? { rateLimit } : {}),
    );
    calls.work({ ...QUICK, concurrentMax: 1 });
    await calls.start('first', true);
    await calls.result('first');
    await calls.start('second', true);
    await until('the wait', async () => (await calls.get('second'))?.state === 'waiting');
    await calls.start('free', false);
    expectEqual(await calls.result('free'), 'called', 'the result of a run without the limit');
    await calls.cancel('second');
    await until('the cancellation', async () => (await calls.get('second'))?.state === 'cancelled');
    const { steps } = (await calls.get('second'))!;
    expectEqual(
      steps.map(({ state, failures }) => [state, failures.length]),
      [['abandoned', 0]],
      'the timeline',
    );
  }),

  workflowCase('progress is stored while a run executes, waits and ends', async ({ client, queue, until }) => {
    const progress = async (): Promise<unknown> => (await imports.get('a'))?.progress;
    const imports = client.shared.workflow(queue.name, async (wf): Promise<void> => {
      wf.progress(1n);
      await wf.step('rows', () => until('the first value', async () => (await progress()) === 1n));
      wf.progress(2);
      await wf.receive('go');
      wf.progress(3);
    });
    imports.work(QUICK);
    await imports.start('a', undefined);
    await until('the wait', async () => (await imports.get('a'))?.state === 'waiting');
    expectEqual(await progress(), 2, 'the progress of the waiting run');
    await imports.signal('a', 'go');
    await imports.result('a');
    expectEqual(await progress(), 3, 'the progress of the completed run');
  }),

  workflowCase(
    'another client reads the output while a step runs, and until the run ends',
    ({ client, queue, subject, until }) =>
      withClients(subject, 1, async (other) => {
        const chunks: WorkflowChunk[] = [];
        const values = [1n, 'a\u0000\ud800"', { at: new Date(0) }];
        const chats = client.shared.workflow(queue.name, (wf) =>
          wf.step('model', async ({ emit }) => {
            emit(values[0]);
            await until('the first chunk', () => chunks.length > 0);
            for (const value of values.slice(1)) emit(value);
          }),
        );
        chats.work(QUICK);
        await chats.start('a', undefined);
        const reader = other.shared.admin.workflow(queue.name);
        for await (const chunk of reader.output('a')) chunks.push(chunk);
        const last = chunks.filter(({ attempt }) => attempt === chunks.at(-1)!.attempt);
        expectEqual(
          last.map(({ value }) => value),
          values,
          'the values',
        );
        expectEqual(await read(reader.output('a', { after: last[1]!.position })), [last[2]], 'the rest of the output');
      }),
  ),

  workflowCase(
    'the oldest output is dropped, and a reader that needs it gets an error',
    async ({ client, queue, until }) => {
      const code = async (wf: WorkflowScope<unknown>): Promise<void> => {
        await wf.step('first', ({ emit }) => emit('first'));
        await wf.receive('go');
        await wf.step('more', ({ emit }) => ['a', 'b', 'c', 'd'].forEach((letter) => void emit(letter.repeat(1000))));
      };
      const chats = client.shared.workflow(queue.name, code, { outputMaxBytes: 3000 });
      chats.work(QUICK);
      await chats.start('a', undefined);
      await until('the wait', async () => (await chats.get('a'))?.state === 'waiting');
      const [first] = await read(chats.output('a', { follow: false }));
      await chats.signal('a', 'go');
      await chats.result('a');
      const kept = await read(chats.output<string>('a'));
      expectEqual(
        kept.map(({ value }) => value[0]),
        ['c', 'd'],
        'the chunks that are kept',
      );
      const error = await read(chats.output('a', { after: first!.position })).catch((thrown: unknown) => thrown);
      expectEqual((error as EngineError).reason, 'trimmed', 'the reason of the error');
    },
  ),
];
