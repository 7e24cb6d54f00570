import { expect, expectTypeOf, test } from 'vitest';
import type { Coordinator } from '../../../coordinator.ts';
import type { QueueSchema } from '../../queue-jobs/schema.ts';
import type { WorkflowScopeOf } from '../api/open.ts';
import type { WorkflowRuns } from '../api/runs.ts';
import { simulated } from '../workflow.fixture.ts';
import { defineWorkflow } from './contract.ts';
import type { WorkflowScope } from './scope.ts';

function schemaOf<In, Out = In>(type: string, convert?: (value: In) => Out, isAsync = false): QueueSchema<In, Out> {
  const check = (value: unknown) =>
    typeof value === type
      ? { value: (convert ? convert(value as In) : value) as Out }
      : { issues: [{ message: `expected a ${type}` }] };
  return { '~standard': { version: 1, validate: isAsync ? async (value) => check(value) : check } };
}

const text = schemaOf<string>('string');
const count = schemaOf<number>('number');
const date = schemaOf('string', (value: string) => new Date(value), true);
const MISMATCH = { code: 'invalid-argument', reason: 'schema-mismatch' };

const orders = defineWorkflow('orders', {
  schema: date,
  result: schemaOf('number', (cents: number) => ({ cents }), true),
  signals: { payment: count },
  requests: { ask: { value: text, reply: date }, rate: { value: count, reply: count } },
  output: text,
});

test('a process with only the contract starts, signals, asks and reads a run of the newest version', () =>
  simulated(async ({ shared, open }) => {
    const web = open().shared.workflow(orders);
    expect(await web.start('o', '2030-01-02')).toBe(true);
    expect(await web.start('o', '2030-01-02')).toBe(false);
    await web.signal('o', 'payment', 20);
    const worker = shared.workflow(
      orders,
      async (wf, due) => {
        const question = await wf.request('ask');
        await question.reply(`${due.getUTCFullYear()}-${question.value}`);
        await wf.step('say', ({ emit }) => emit('hello'));
        return wf.receive('payment');
      },
      { version: 2 },
    );
    worker.work();
    const reply = await web.request('o', 'ask', '03-04');
    const [result, chunks] = [await web.result('o'), await Array.fromAsync(web.output('o'))];
    expectTypeOf(reply).toEqualTypeOf<Date>();
    expectTypeOf(result).toEqualTypeOf<{ cents: number }>();
    expectTypeOf(chunks[0]!.value).toEqualTypeOf<string>();
    expect([reply, result, chunks[0]!.value]).toEqual([new Date('2030-03-04'), { cents: 20 }, 'hello']);
    expect((await web.get('o'))!.version).toBe(2);
    expect((await worker.replay(['o'])).mismatches).toEqual([]);
  }));

test('what a sender gets wrong does not compile, and is refused before anything is stored', () =>
  simulated(async ({ shared }) => {
    const web = shared.workflow(orders);
    // @ts-expect-error: the input is a string
    await expect(web.start('o', 1)).rejects.toMatchObject(MISMATCH);
    // @ts-expect-error: likewise for a schedule
    await expect(web.schedules.put('s', { everyMs: 1000, input: 1 })).rejects.toMatchObject(MISMATCH);
    expect(await web.get('o')).toBeUndefined();
    await web.start('o', '2030-01-02');
    // @ts-expect-error: a payment is a number
    await expect(web.signal('o', 'payment', 'ten')).rejects.toMatchObject(MISMATCH);
    // @ts-expect-error: a misspelt name
    await expect(web.request('o', 'aks', 'why')).rejects.toThrow("use one of 'payment', 'ask', 'rate'");
    // @ts-expect-error: a question is a string
    await expect(web.request('o', 'ask', 5)).rejects.toMatchObject(MISMATCH);
    // @ts-expect-error: also if the type of the reply is named
    await expect(web.request<Date>('o', 'ask', 5)).rejects.toMatchObject(MISMATCH);
    expect((await web.get('o'))!.signals).toEqual([]);
    expect('work' in web).toBe(false);
  }));

test('a child and a schedule need only the contract', () =>
  simulated(async ({ shared, pass }) => {
    shared.workflow(orders, async (_wf, due) => due.getUTCFullYear(), { version: 3 }).work();
    const parent = shared.workflow('parent', (wf) => wf.child('order', orders, '2031-01-01'));
    parent.work();
    await parent.start('p');
    expect((await parent.result('p')).cents).toBe(2031);
    const web = shared.workflow(orders);
    await web.schedules.put('s', { everyMs: 60_000, input: '2032-01-01' });
    await pass(61_000);
    const { runs } = await web.list('completed');
    expect(runs.map(({ version, result }) => [version, result?.cents])).toEqual([
      [3, 2032],
      [3, 2031],
    ]);
  }));

test('a result that does not match makes the run stuck, until the code is fixed', () =>
  simulated(async ({ shared }) => {
    let result: unknown = 'ten';
    const worker = shared.workflow(orders, async () => result as number);
    worker.work();
    await worker.start('o', '2030-01-02');
    await expect(worker.result('o')).rejects.toThrow(/is stuck: the result does not match.*expected a number/);
    result = 10;
    await worker.redrive('o');
    expect(await worker.result('o')).toEqual({ cents: 10 });
  }));

test('a reply that does not match rejects the request, and the run continues', () =>
  simulated(async ({ shared, warnings }) => {
    const worker = shared.workflow(orders, async (wf) => {
      await (await wf.request('rate')).reply('good' as never);
      return 1;
    });
    worker.work();
    await worker.start('o', '2030-01-02');
    await expect(worker.request('o', 'rate', 1)).rejects.toMatchObject({ reason: 'request-rejected', cause: MISMATCH });
    expect(await worker.result('o')).toEqual({ cents: 1 });
    expect(warnings).toEqual([expect.stringContaining("the reply to 'rate' does not match")]);
  }));

test.each([false, true])('a chunk that does not match fails its step (asynchronous schema: %s)', (isAsync) =>
  simulated(async ({ shared }) => {
    const chats = defineWorkflow('chats', { output: schemaOf('string', (each: string) => each.length, isAsync) });
    const worker = shared.workflow(chats, async (wf, values: unknown[]) =>
      wf.step('say', ({ emit }) => {
        for (const value of values) emit(value as string);
      }),
    );
    worker.work();
    await worker.start('good', ['a', 'bb', 'ccc']);
    await worker.start('bad', ['a', 2]);
    expect(await Array.fromAsync(worker.output('good'), ({ value }) => value)).toEqual([1, 2, 3]);
    await expect(worker.result('bad')).rejects.toMatchObject({ reason: 'run-failed', cause: MISMATCH });
  }),
);

test.each<[string, (shared: Coordinator) => unknown]>([
  ['and no "/"', () => defineWorkflow('a/b')],
  ['"input"', () => defineWorkflow('a', { input: text } as never)],
  ['must be a Standard Schema', () => defineWorkflow('a', { result: String as never })],
  ['needs the schemas { value, reply }', () => defineWorkflow('a', { requests: { ask: text as never } })],
  ['in both', () => defineWorkflow('a', { signals: { a: text }, requests: { a: { value: text, reply: text } } })],
  ['has a contract', (shared) => shared.workflow(orders, async () => 1, { schema: text } as never)],
  ['"version"', (shared) => shared.workflow(orders, { version: 2 } as never)],
  ['must be a function', (shared) => shared.workflow(orders, undefined as never, { version: 2 })],
])('a definition is refused: %s', (message, define) =>
  simulated(async ({ shared }) => expect(() => define(shared)).toThrow(message)),
);

/** The compiler checks this function. It is never called. */
export async function wrongPrograms(
  shared: Coordinator<{ readonly isOpen: true }>,
  untypedShared: Coordinator,
): Promise<void> {
  const pay = (wf: WorkflowScopeOf<typeof orders>): Promise<number> => wf.receive('payment');
  const untyped = (wf: WorkflowScope<unknown>): Promise<void> => wf.sleep('rest', 1);
  shared.workflow(orders, async (wf) => {
    const question = await wf.request('ask');
    expectTypeOf(question.value).toEqualTypeOf<string>();
    // @ts-expect-error: the reply is a string
    await question.reply(5);
    // @ts-expect-error: no request has these types
    await wf.request<string, number>('ask');
    // @ts-expect-error: a payment is a number
    await wf.receive<string>('payment');
    // @ts-expect-error: a chunk is a string
    await wf.step('say', ({ emit }) => emit(5));
    // @ts-expect-error: the input of the child is a string
    await wf.child('again', orders, 5);
    await untyped(wf);
    return wf.now() > 0 ? pay(wf) : wf.restart('2030-01-01');
  });
  // @ts-expect-error: the result is a number
  shared.workflow(orders, async () => 'done');
  // @ts-expect-error: the input is a Date
  shared.workflow(orders, async (_wf, due: string) => due.length);
  shared.workflow(orders, async () => 1, {
    version: 3,
    before: { 1: async (_wf: WorkflowScope, due: number) => due, 2: async (_wf, due) => due.getTime() },
  });
  shared.workflow('named', async (_wf, order: { total: number }) => order.total, {
    version: 2,
    before: { 1: async (_wf, order) => order.total },
  });

  const web = shared.workflow(orders);
  // @ts-expect-error: the reply is a Date
  await web.request<number>('o', 'ask', 'why');
  // @ts-expect-error: a chunk is a string
  web.output<number>('o');
  expectTypeOf(await web.request<string>('o', 'payment', 5)).toEqualTypeOf<string>();
  expectTypeOf(await web.signal('o', 'payment', 5, { ifRunning: true })).toEqualTypeOf<boolean>();

  const anyRuns: WorkflowRuns = untypedShared.workflow('bills', async (_wf, input: unknown) => input, {
    signals: { payment: count },
  });
  const ask = <Reply>(): Promise<Reply> => anyRuns.request<Reply>('o', 'any');
  const answer = async <T>(wf: WorkflowScope, reply: T) => (await wf.request<T, T>('any')).reply(reply);
  untypedShared.workflow('generic', async (wf) => [await wf.step('ask', ask), await answer(wf, 1)]);

  const plain = defineWorkflow('plain');
  const own = shared.workflow(plain, async (wf, name: string) => wf.receive<number>(name));
  expectTypeOf(await own.result('p')).toEqualTypeOf<number>();
  expectTypeOf(await shared.workflow(plain).request<string>('p', 'any', 5)).toEqualTypeOf<string>();
  // @ts-expect-error: the function takes a string
  await own.start('p', 5);

  await shared.transaction(async (tx) => {
    await web.start('o', '2030-01-01', { tx });
    await shared.admin.workflow('orders').start('o', {}, { tx });
    await shared.admin.workflow('orders').signal('o', 'payment', 5, { tx });
    await shared.admin.queue('emails').add({}, { tx });
    shared.within(tx).start(shared.admin.workflow('orders'), 'o', {});
    // @ts-expect-error: the input is a string
    shared.within(tx).start(web, 'o', 5);
    // @ts-expect-error: a payment is a number
    shared.within(tx).signal(web, 'o', 'payment', 'ten');
    // @ts-expect-error: not a transaction
    await shared.admin.queue('emails').add({}, { tx: 5 });
  });
}
