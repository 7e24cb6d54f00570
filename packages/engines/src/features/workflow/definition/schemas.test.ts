import { expect, expectTypeOf, test } from 'vitest';
import type { QueueSchema } from '../../queue-jobs/schema.ts';
import { simulated } from '../workflow.fixture.ts';
import type { WorkflowScope } from './scope.ts';

function schemaOf<In, Out>(type: string, convert: (value: In) => Out): QueueSchema<In, Out> {
  const validate = async (value: unknown) =>
    typeof value === type ? { value: convert(value as In) } : { issues: [{ message: `expected a ${type}` }] };
  return { '~standard': { version: 1, validate } };
}

const date = schemaOf('string', (text: string) => new Date(text));
const amount = schemaOf('number', (cents: number) => ({ cents }));
const flag = schemaOf('boolean', (value: boolean) => value);
const MISMATCH = { code: 'invalid-argument', reason: 'schema-mismatch' };

test('schemas check and convert the input and the signals, and give them their types', () =>
  simulated(async ({ shared }) => {
    const helper = (wf: WorkflowScope): Promise<unknown> => wf.receive('stop');
    const bills = shared.workflow(
      'bills',
      async (wf, due) => {
        expectTypeOf(due).toEqualTypeOf<Date>();
        expectTypeOf(wf.restart).parameter(0).toEqualTypeOf<string>();
        const payment = await wf.receive('payment');
        expectTypeOf(payment).toEqualTypeOf<{ cents: number }>();
        const refund = await wf.request('payment', { timeoutMs: 1000 });
        await refund?.reply(refund.value.cents);
        // @ts-expect-error: a misspelt name
        if (payment.cents < 0) await wf.receive('paymnet');
        await helper(wf);
        return [due.getUTCFullYear(), payment];
      },
      { schema: date, signals: { payment: amount, stop: flag }, retryDelayMs: (failures) => failures },
    );
    // @ts-expect-error: the input of the schema is a string
    await expect(bills.start('b', new Date(0))).rejects.toMatchObject(MISMATCH);
    await bills.start('b', '2030-01-02');
    // @ts-expect-error: a misspelt name
    await expect(bills.signal('b', 'paymnet', 1)).rejects.toThrow("use one of 'payment', 'stop'");
    // @ts-expect-error: the value is missing
    await expect(bills.signal('b', 'payment')).rejects.toMatchObject(MISMATCH);
    // @ts-expect-error: the value is no number
    await expect(bills.request('b', 'payment', '1')).rejects.toMatchObject(MISMATCH);
    await bills.signal('b', 'payment', 20);
    await bills.signal('b', 'stop');
    bills.work();
    expect(await bills.request<number>('b', 'payment', 5)).toBe(5);
    expect(await bills.result('b')).toEqual([2030, { cents: 20 }]);
    expect((await bills.replay(['b'])).mismatches).toEqual([]);
  }));

test('a run does not receive an invalid signal from a sender that lacks the schemas', () =>
  simulated(async ({ shared, warnings }) => {
    const bills = shared.workflow('bills', (wf) => wf.receive('payment'), { signals: { payment: amount } });
    const admin = shared.admin.workflow('bills');
    bills.work();
    await bills.start('b');
    await expect(admin.request('b', 'payment', 'ten')).rejects.toMatchObject({ cause: MISMATCH });
    await admin.signal('b', 'payment', 10);
    expect(await bills.result('b')).toEqual({ cents: 10 });
    expect((await bills.get('b'))!.signals).toMatchObject([{ value: 'ten' }]);
    expect(warnings[0]).toContain('will not receive a signal');
  }));

test.each([
  ['waits for it', false],
  ['restarts', true],
])('an invalid signal stays listed and is reported, and its key stays used, if the run %s', (_, restarts) =>
  simulated(async ({ shared, warnings, pass }) => {
    const bills = shared.workflow(
      'bills',
      async (wf, isFirst: boolean) => {
        if (isFirst) return wf.sleep('wait', 2000).then(() => wf.restart(false));
        return wf.receive('payment', { timeoutMs: 2000 });
      },
      { signals: { payment: amount } },
    );
    bills.work();
    await bills.start('b', restarts);
    await pass(1000);
    for (const value of ['ten', 10])
      await shared.admin.workflow('bills').signal('b', 'payment', value, { dedupeKey: 'k', whenUsed: 'ignore' });
    expect(await bills.result('b')).toBeUndefined();
    expect((await bills.get('b'))!.signals).toMatchObject([{ name: 'payment', value: 'ten' }]);
    expect(warnings).toEqual([
      expect.stringMatching(/will not receive a signal: .*expected a number/),
      expect.stringContaining("has ended without receiving 1 signal ('payment')"),
    ]);
  }),
);

test('the output of a schema is the same in every replay, and an invalid input of a child makes it stuck', () =>
  simulated(async ({ shared }) => {
    let count = 0;
    const seen = new Set<number>();
    const schema = schemaOf('string', () => ++count);
    const tickets = shared.workflow(
      'tickets',
      async (wf, number) => {
        seen.add(number);
        await wf.receive('go');
      },
      { schema },
    );
    const parent = shared.workflow('parent', (wf) => wf.child('c', tickets, 5 as never));
    await tickets.start('t', '');
    await parent.start('p');
    for (const each of [parent, tickets]) await each.work().stopWhenEmpty();
    await tickets.signal('t', 'go');
    await tickets.work().stopWhenEmpty();
    expect([seen.size, (await tickets.get('t'))!.state]).toEqual([1, 'completed']);
    expect(await tickets.get('parent/p/c')).toMatchObject({
      state: 'stuck',
      error: expect.stringContaining('expected a string'),
    });
  }));

test('a schedule whose input does not match the schema is refused', () =>
  simulated(async ({ shared }) => {
    const { schedules } = shared.workflow('bills', async (_wf, due) => due, { schema: date });
    await expect(schedules.put('s', { everyMs: 1000 })).rejects.toMatchObject(MISMATCH);
    await expect(schedules.put('s', { everyMs: 1000, input: 1 as never })).rejects.toThrow("the workflow's schema");
    expect(await schedules.get('s')).toBeUndefined();
    await schedules.put('s', { everyMs: 1000, input: '2030-01-01' });
    expect((await schedules.get('s'))?.input).toBe('2030-01-01');
  }));
