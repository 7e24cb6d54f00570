/** Cases for the options `context`, `around` and `onFailed`. One process adds the work, and another handles it. */
import { SagaRefusal } from '@quorate/patterns/transactions';
import { Coordinator } from '../coordinator.ts';
import type { Capability } from '../ports/capabilities.ts';
import type { FailedWork, Work } from '../runtime/handlers/work.ts';
import type { CoordinatorOptions } from '../runtime/options.ts';
import { randomId } from '../runtime/random-id.ts';
import { NO_GRACE, saltedCodec } from './data/values.ts';
import { expectEqual, expectThat } from './expect.ts';
import { type EngineCase, type EngineClient, hasOneWriter, waitUntil, withClients } from './subject.ts';

interface Scene {
  readonly client: EngineClient;
  readonly caller: Coordinator<unknown>;
  readonly worker: Coordinator<unknown>;
  readonly name: string;
  /** Calls `add` with this tenant as the context. The tenant is gone after the first `await`. */
  as<T>(tenant: string, add: () => T): T;
  /** Runs `work` in a transaction, if the backend has asynchronous ones. */
  inTransaction(work: (tx: unknown) => Promise<unknown>): Promise<unknown>;
  until(condition: () => boolean | Promise<boolean>): Promise<void>;
  /** Waits for as many calls of `around` as there are lines, and compares them in any order. */
  expectCalls(...lines: string[]): Promise<void>;
  /** The same for `onFailed`, which must have received {@link BROKEN} itself. */
  expectFailures(...lines: string[]): Promise<void>;
}

const BROKEN = Object.assign(new SagaRefusal('broken'), { retryable: false });
const YEAR_MS = 365 * 86_400_000;
const QUICK = { pollMs: 50 };

function fail(): never {
  throw BROKEN;
}

function lineOf({ kind, id, step, isCompensation, context, items }: Work): string {
  const tenants = items?.map((item) => `${item.id}=${item.context['tenant']}`).join() ?? context['tenant'];
  return [kind, items === undefined ? id : 'batch', step, isCompensation && 'undo', tenants].filter(Boolean).join(' ');
}

function hookCase(title: string, needs: Capability | undefined, run: (scene: Scene) => Promise<void>): EngineCase {
  return {
    name: `hooks: ${title}`,
    run: (subject) =>
      withClients(subject, 2, async (client, other) => {
        if (needs !== undefined && !client!.shared.capabilities.includes(needs)) return;
        const [calls, failures] = [new Set<string>(), [] as FailedWork[]];
        let tenant: string | undefined;
        const open = ({ shared }: EngineClient, own: CoordinatorOptions): Coordinator<unknown> =>
          new Coordinator(shared.backend, subject.env, undefined, {
            codec: saltedCodec(),
            handleSignals: false,
            onWarning() {},
            around(work, next) {
              calls.add(lineOf(work));
              return next();
            },
            onFailed: (failure) => failures.push(failure),
            ...own,
          });
        const caller = open(client!, { context: () => ({ tenant }) });
        const worker = open(other!, { context: () => ({ tenant: 'the worker' }) });
        const compare = async (what: string, read: () => string[], lines: string[]): Promise<void> => {
          await waitUntil(subject, `${what} with ${lines}`, () => read().length >= lines.length);
          expectEqual(read().toSorted(), lines.toSorted(), what);
        };
        const scene: Scene = {
          client: client!,
          caller,
          worker,
          name: `hooks-${randomId(subject.env)}`,
          as(name, add) {
            tenant = name;
            try {
              return add();
            } finally {
              tenant = undefined;
            }
          },
          inTransaction: (work) => client!.transaction?.(async (tx) => void (await work(tx))) ?? work(undefined),
          until: (condition) => waitUntil(subject, 'the handler', condition),
          expectCalls: (...lines) => compare('the calls of around', () => [...calls], lines),
          async expectFailures(...lines) {
            const read = (): string[] => failures.map((each) => `${lineOf(each)} ${each.state}`);
            await compare('the calls of onFailed', read, lines);
            for (const { error } of failures) expectThat(error === BROKEN, `onFailed has received ${error}`);
          },
        };
        try {
          await run(scene);
        } finally {
          // `close()` would also disconnect the backend, which belongs to the client.
          await Promise.all([caller, worker].map((each) => each.context.shutdown.close(10_000, NO_GRACE)));
        }
      }),
  };
}

const queues = [
  hookCase('a job has the context of its caller, through retries and as a dead letter', 'queues', async (scene) => {
    const { caller, worker, name, as } = scene;
    const queue = caller.queue<string>(name);
    await as('ann', () => queue.add('retry', { id: 'a' }));
    await as('bob', () => queue.addMany([{ id: 'b', data: 'fail' }]));
    await queue.add('plain', { id: 'c' });
    // The context is no part of the content.
    await as('eve', () => queue.add('retry', { id: 'a' }));
    worker.queue<string>(name).work(
      ({ data, attempt }) => {
        if (data === 'fail') fail();
        if (data === 'retry' && attempt === 1) throw new Error('try again');
      },
      { ...QUICK, retryDelayMs: () => 1, onDeadLetter() {} },
    );
    await queue.result('a');
    await scene.expectCalls('queue a ann', 'queue b bob', 'queue b onDeadLetter bob', 'queue c');
    await scene.expectFailures('queue b bob dead');
  }),

  hookCase('a merged job has the context of the call whose payload it has', 'queues', async (scene) => {
    const { caller, worker, name, as, client } = scene;
    const queue = caller.queue<string>(name);
    const add = (tenant: string, dedupeKey: string, debounce: boolean, tx?: unknown): Promise<string> =>
      as(tenant, () => queue.add(tenant, { dedupeKey, debounce, tx }));
    const [first, last, joined] = [
      await add('ann', 'a', false),
      await add('ann', 'b', true),
      await add('ann', 'c', true),
    ];
    const cleared = await add('ann', 'd', true);
    await add('bob', 'a', false);
    await add('bob', 'b', true);
    await (hasOneWriter(client) ? add('eve', 'c', true) : scene.inTransaction((tx) => add('eve', 'c', true, tx)));
    await queue.add('nobody', { dedupeKey: 'd', debounce: true });
    worker.queue(name).work(() => {}, QUICK);
    await scene.expectCalls(`queue ${first} ann`, `queue ${last} bob`, `queue ${joined} eve`, `queue ${cleared}`);
  }),

  hookCase('a batch lists the context of each job', 'queues', async ({ caller, worker, name, as, ...scene }) => {
    await as('ann', () => caller.queue(name).add(1, { id: 'a', priority: 1 }));
    await as('bob', () => caller.queue(name).add(2, { id: 'b' }));
    worker.queue(name).workBatches((jobs) => jobs.find(({ id }) => id === 'b')?.fail(BROKEN), QUICK);
    await scene.expectCalls('queue batch a=ann,b=bob');
    await scene.expectFailures('queue b bob dead');
  }),

  hookCase(
    'a schedule gives its jobs the context of put()',
    'queues',
    async ({ caller, worker, name, as, ...scene }) => {
      const { schedules } = caller.queue(name);
      await as('ann', () => schedules.put('yearly', { everyMs: YEAR_MS }));
      const id = await as('the operator', () => schedules.runNow('yearly'));
      expectThat(!('context' in (await schedules.get('yearly'))!), 'get() returns the stored context');
      worker.queue(name).work(() => {}, QUICK);
      await scene.expectCalls(`queue ${id} ann`);
    },
  ),
];

const workflows = [
  hookCase('the steps and children of a run have its context, also after a restart', 'workflows', async (scene) => {
    const { caller, worker, name, as } = scene;
    const child = worker.workflow(`${name}-child`, (wf) => wf.step('inner', () => 1));
    const define = (shared: Coordinator<unknown>) =>
      shared.workflow<number, unknown>(name, async (wf, round) => {
        if (round === 1) return wf.restart(2);
        await wf.step('book', () => 1, { compensate() {} });
        await wf.child('ship', child, undefined);
        return wf.step('charge', fail);
      });
    await as('ann', () => define(caller).start('7', 1));
    expectEqual(await as('eve', () => define(caller).start('7', 1)), false, 'a repeated start');
    child.work(QUICK);
    define(worker).work(QUICK);
    await scene.expectFailures('workflow 7 ann failed');
    const childId = (await child.list('completed')).runs[0]!.id;
    const parts = ['7', '7 book', '7 charge', '7 book undo', childId, `${childId} inner`];
    await scene.expectCalls(...parts.map((part) => `workflow ${part} ann`));
  }),

  hookCase('a stuck run is reported with what its function has thrown', 'workflows', async (scene) => {
    const define = (shared: Coordinator<unknown>) =>
      shared.workflow(scene.name, async () => fail(), { whenFailed: 'stuck' });
    await scene.as('ann', () => define(scene.caller).start('7'));
    define(scene.worker).work(QUICK);
    await scene.expectFailures('workflow 7 ann stuck');
  }),
];

const streams = [
  hookCase('an event has the context of append(), also as a dead letter', 'streams', async (scene) => {
    const { caller, worker, name, as } = scene;
    const [source, stream] = [caller, worker].map((each) => each.stream<string>(name, { partitions: 1 }));
    await as('ann', () => source!.append([{ id: 'a', key: 'k', body: 'fine' }]));
    await as('eve', () => source!.append([{ id: 'a', key: 'k', body: 'fine' }]));
    await as('bob', () => source!.append([{ id: 'b', key: 'k', body: 'fail' }]));
    const handle = ({ body }: { body: string }): unknown => body === 'fail' && fail();
    stream!.consume('stops', handle, QUICK);
    stream!.consume('skips', handle, { ...QUICK, whenPoisoned: 'skip' });
    stream!.consumeBatches('batches', () => {}, QUICK);
    await scene.expectCalls('stream a ann', 'stream b bob', 'stream batch a=ann,b=bob');
    await scene.expectFailures('stream b bob stuck', 'stream b bob dead');
    stream!.deadLetters('skips').consumeBatches('audit', () => {}, QUICK);
    await scene.expectCalls('stream a ann', 'stream b bob', 'stream batch a=ann,b=bob', 'stream batch b=bob');
  }),
];

const outboxes = [
  hookCase('a message has the context of send(), and its body is unchanged', 'outboxes', async (scene) => {
    const { caller, worker, name, as } = scene;
    const body = { text: '"]} ', at: new Date(7) };
    await scene.inTransaction((tx) => as('an"n', () => caller.outbox(name).send(tx, { key: 'k', body })));
    let delivered: { readonly id: string; readonly body: unknown } | undefined;
    void worker.outbox(name).relay((message) => {
      delivered = message;
      fail();
    }, QUICK);
    await scene.until(() => delivered !== undefined);
    await scene.expectCalls(`outbox ${delivered!.id} an"n`);
    await scene.expectFailures(`outbox ${delivered!.id} an"n dead`);
    const [letter] = await caller.outbox(name).deadLetters();
    expectEqual([delivered!.body, letter!.body], [body, body], 'the bodies');
  }),
];

const core = [
  hookCase('the steps of a saga have the context of run()', undefined, async ({ caller, name, as, ...scene }) => {
    const steps = [
      { name: 'book', run: () => 1, compensate() {} },
      { name: 'charge', run: fail },
    ];
    await as('ann', () => caller.sagas(name, steps).run('7', null));
    await scene.expectCalls('saga 7 book ann', 'saga 7 charge ann', 'saga 7 book undo ann');
    await scene.expectFailures('saga 7 charge ann failed');
  }),

  hookCase('a run of a cron job is wrapped and reported, without a context', undefined, async (scene) => {
    let id: string | undefined;
    const job = await scene.worker.cron(scene.name, { everyMs: YEAR_MS }, ({ scheduledAt }) => {
      id = scheduledAt.toISOString();
      fail();
    });
    await scene.until(() => job.runNow());
    await scene.until(() => id !== undefined);
    await scene.expectCalls(`cron ${id}`);
    await scene.expectFailures(`cron ${id} failed`);
  }),
];

export const hookCases: Readonly<
  Record<'core' | 'queues' | 'workflows' | 'streams' | 'outboxes', readonly EngineCase[]>
> = { core, queues, workflows, streams, outboxes };
