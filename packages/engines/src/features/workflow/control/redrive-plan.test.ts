import { expect, test } from 'vitest';
import type { Coordinator } from '../../../coordinator.ts';
import type { Workflow } from '../api/workflow.ts';
import type { WorkflowRedriveOptions } from '../definition/options.ts';
import type { WorkflowScope } from '../definition/scope.ts';
import { DAY, simulated } from '../workflow.fixture.ts';
import { Services } from './redrive.fixture.ts';

type Step = (name: string, options?: Parameters<Services['step']>[2]) => Promise<string>;
type Run = (step: Step, wf: WorkflowScope) => Promise<unknown>;

const UNDECIDED = { code: 'refused', reason: 'redrive-undecided' };

/** Lets a run fail at the steps whose names start with `bad`, and then repairs them. */
async function failed(shared: Coordinator, run: Run): Promise<{ flow: Workflow<void, unknown>; services: Services }> {
  const services = new Services('bad', 'bad1', 'bad2', 'bad3', 'bad4', 'bad5');
  const flow = shared.workflow('flows', (wf) => run((name, options) => services.step(wf, name, options), wf));
  flow.work();
  await flow.start('r');
  await expect(flow.result('r')).rejects.toMatchObject({ reason: 'run-failed' });
  services.repair();
  return { flow, services };
}

const withStatus =
  (step: Step, wrap: (error: Error) => unknown = (error) => error) =>
  (work: Promise<unknown>): Promise<unknown> =>
    work.then(
      () => step('status', { as: 'paid' }),
      (error) => step('status', { as: 'unpaid' }).then(() => Promise.reject(wrap(error))),
    );

/** Makes the calls of each batch concurrently, and throws their errors at the end. */
const collecting =
  (batches: string[], wrap: (errors: Error[]) => unknown = (errors) => new AggregateError(errors)): Run =>
  async (step) => {
    const errors: Error[] = [];
    for (const batch of batches) {
      const results = await Promise.allSettled(batch.split(' ').map((name) => step(name)));
      errors.push(...results.flatMap((result) => (result.status === 'rejected' ? result.reason : [])));
    }
    if (errors.length > 0) throw wrap(errors);
  };

const signUp: Run = async (step) => {
  await step('check');
  await step('account', { undo: true });
  await step('owner');
  await step('bad');
};

/** Checks and charges each user under the same two names, and throws the errors at the end. */
const billing =
  (users: string[]): Run =>
  async (step) => {
    const errors: unknown[] = [];
    const bill = (user: string): Promise<unknown> =>
      step('check', { as: user })
        .then(() => step('charge', { as: `charge ${user}` }))
        .catch((error) => errors.push(error));
    for (const user of users) await bill(user);
    if (errors.length > 0) throw new AggregateError(errors);
  };

const reserve = (step: Step, user: string): Promise<string> =>
  step('reserve', { undo: true, as: user }).then(() => step('charge', { as: `charge ${user}` }));

const build: Run = async (step) => {
  await step('directory');
  await step('bad').finally(() => step('remove', { cleanup: true }));
};

test.each<[string, Run, string[]]>([
  ['a handled failure', (step) => step('bad1').catch(() => step('bad2')), ['bad2 1']],
  [
    'a call beside a compensated one',
    (step) => Promise.all([step('account', { undo: true }), step('mail')]).then(() => step('bad')),
    ['account 2', 'bad 1'],
  ],
  [
    'more collected errors than are stored',
    collecting(['a bad1', 'bad2 b', 'c bad3', 'd bad4', 'bad5 e'], (errors) => new AggregateError(errors.reverse())),
    ['bad1 1', 'bad2 1', 'bad3 1', 'bad4 1', 'bad5 1'],
  ],
])('a redrive needs no decision for %s', (_, run, repeated) =>
  simulated(async ({ shared }) => {
    const { flow, services } = await failed(shared, run);
    await flow.redrive('r');
    await flow.result('r');
    expect(services.log).toEqual(repeated);
  }),
);

test.each<[string, Run, string[], WorkflowRedriveOptions, string[]]>([
  ['a compensation', signUp, ['owner'], { afterUndone: 'keep' }, ['account 2', 'bad 1']],
  ['a compensation', signUp, ['owner'], { afterUndone: 'repeat' }, ['account 2', 'owner 2', 'bad 1']],
  ['a compensation', signUp, ['owner'], { fromStep: 'owner' }, ['account 2', 'owner 2', 'bad 2']],
  ['a cleanup', build, ['directory', 'remove'], { afterUndone: 'keep' }, ['bad 1', 'remove 2']],
  ['a cleanup', build, ['directory', 'remove'], { afterUndone: 'repeat' }, ['directory 2', 'bad 1', 'remove 2']],
  ['a cleanup', build, ['directory', 'remove'], { fromStep: 'bad' }, ['bad 2', 'remove 2']],
  ['a collected error', collecting(['a', 'bad', 'b']), ['b'], { afterUndone: 'keep' }, ['bad 1']],
  ['a collected error', collecting(['a', 'bad', 'b']), ['b'], { afterUndone: 'repeat' }, ['bad 1', 'b 2']],
  ...[(error: Error) => error, (cause: Error) => new Error('no', { cause })].map(
    (wrap): [string, Run, string[], WorkflowRedriveOptions, string[]] => [
      'a catch block',
      (step) => withStatus(step, wrap)(step('bad')),
      ['status'],
      { afterUndone: 'repeat' },
      ['bad 1', 'paid 1'],
    ],
  ),
  [
    'a catch block around concurrent calls',
    (step) => withStatus(step)(Promise.all([step('bad'), step('other')])),
    ['status'],
    { afterUndone: 'repeat' },
    ['bad 1', 'paid 1'],
  ],
  [
    'a finally block',
    (step) => step('bad').finally(() => step('log')),
    ['log'],
    { fromStep: 'log' },
    ['bad 1', 'log 2'],
  ],
  ['a saved error', collecting(['bad', 'b', 'c'], ([first]) => first), ['b', 'c'], { afterUndone: 'keep' }, ['bad 1']],
  [
    'compensations in a loop',
    (step) =>
      reserve(step, 'ann')
        .then(() => reserve(step, 'bob'))
        .then(() => step('bad')),
    ['charge', 'charge'],
    { afterUndone: 'keep' },
    ['ann 2', 'bob 2', 'bad 1'],
  ],
  [
    'a saved error',
    collecting(['bad', ...'abcdefghijk'], ([first]) => first),
    [...'abcdefghijk'],
    { afterUndone: 'keep' },
    ['bad 1'],
  ],
])('a redrive after %s is refused until the caller decides: %#', (_, run, listed, options, repeated) =>
  simulated(async ({ shared }) => {
    const { flow, services } = await failed(shared, run);
    const { calls, refusal } = (await flow.redrivePlan('r'))!;
    expect(calls.filter(({ isUndecided }) => isUndecided).map(({ name }) => name)).toEqual(listed);
    for (const name of listed) expect(refusal).toContain(`step "${name}"`);
    await expect(flow.redrive('r')).rejects.toMatchObject({ ...UNDECIDED, message: refusal });
    await flow.redrive('r', options);
    await flow.result('r');
    expect(services.log).toEqual(repeated);
  }),
);

test.each<[string, Run, WorkflowRedriveOptions]>([
  ['a loop', billing(['bad', 'bob', 'cy']), {}],
  ['a loop with one later item', billing(['bad', 'bob']), {}],
  ['a loop that is partly rewound', billing(['bad', 'bob', 'cy']), { fromStep: 'charge#2' }],
  [
    'concurrent items that were compensated',
    (step) => Promise.all(['ann', 'bob'].map((user) => reserve(step, user))).then(() => step('bad')),
    {},
  ],
])('results that could go to another call are not kept in %s', (_, run, options) =>
  simulated(async ({ shared }) => {
    const { flow, services } = await failed(shared, run);
    const refusal = { ...UNDECIDED, message: expect.stringMatching(/step "charge".* cannot be kept/) };
    await expect(flow.redrive('r', { ...options, afterUndone: 'keep' })).rejects.toMatchObject(refusal);
    await flow.redrive('r', { ...options, afterUndone: 'repeat' });
    await flow.result('r');
    expect(services.log).toContain('charge bob 2');
  }),
);

test.each<[string, Run, string, string[]]>([
  ['a catch block', (step) => withStatus(step)(step('bad')), 'status#1', ['bad 1', 'paid 1']],
  [
    'a catch block that collects its error',
    async (step) => {
      const setStatus = async (as: string): Promise<string> => await step('status', { as });
      const errors: unknown[] = [];
      try {
        await step('bad');
        await setStatus('paid');
      } catch (error) {
        errors.push(error);
        await setStatus('unpaid');
      }
      if (errors.length > 0) throw new AggregateError(errors);
    },
    'status#1',
    ['bad 1', 'paid 1'],
  ],
  [
    'a later item of a loop',
    async (step) => {
      const errors: unknown[] = [];
      for (const user of ['bad', 'bob'])
        try {
          await step(user);
          await step('charge', { as: `charge ${user}` });
        } catch (error) {
          errors.push(error);
        }
      if (errors.length > 0) throw new AggregateError(errors);
    },
    'charge#1',
    ['bad 1', 'charge bad 1', 'charge bob 2'],
  ],
])('a run is stuck before its new path takes the kept result of %s', (_, run, fromStep, repeated) =>
  simulated(async ({ shared }) => {
    const { flow, services } = await failed(shared, run);
    for (const options of [{ afterUndone: 'keep' } as const, {}]) {
      await flow.redrive('r', options);
      await expect(flow.result('r')).rejects.toThrow(`redrive the run with the fromStep "${fromStep}"`);
    }
    await flow.redrive('r', { fromStep });
    await flow.result('r');
    expect(services.log).toEqual(repeated);
  }),
);

test('the work after a catch block is kept, if the new path makes no call in its place', () =>
  simulated(async ({ shared }) => {
    const { flow, services } = await failed(shared, async (step) => {
      const errors: unknown[] = [];
      for (const user of ['bad', 'bob', 'cy'])
        await step(user).catch((error) => step(`report ${user}`).then(() => errors.push(error)));
      if (errors.length > 0) throw new AggregateError(errors);
    });
    await flow.redrive('r', { afterUndone: 'keep' });
    await flow.result('r');
    expect(services.log).toEqual(['bad 1']);
  }));

test('a decision to keep earlier work does not keep the calls of a catch block', () =>
  simulated(async ({ shared }) => {
    const { flow, services } = await failed(shared, (step, wf) => withStatus(step)(signUp(step, wf)));
    await expect(flow.redrive('r', { afterUndone: 'keep' })).rejects.toThrow('step "status" came after the failure');
    await flow.redrive('r', { afterUndone: 'keep', fromStep: 'status' });
    await flow.result('r');
    expect(services.log).toEqual(['account 2', 'bad 1', 'paid 1']);
  }));

test('a rewind that leaves a call after a compensated one is refused too', () =>
  simulated(async ({ shared }) => {
    const { flow } = await failed(shared, signUp);
    await expect(flow.redrive('r', { fromStep: 'bad' })).rejects.toMatchObject(UNDECIDED);
    await expect(flow.redrive('r', { afterUndone: 'yes' as never })).rejects.toThrow('afterUndone must be');
    await expect(flow.redrivePlan('r', { calls: 'all' as never })).rejects.toThrow('calls must be');
    expect(await flow.redrivePlan('r', { state: 'stuck' })).toBeUndefined();
  }));

test('the plan has the keys that the steps then get, also without the code', () =>
  simulated(async ({ shared, open }) => {
    const keys: string[] = [];
    const { flow } = await failed(shared, async (step, wf) => {
      await wf.step('account', ({ key }) => void keys.push(key), { compensate: () => {} });
      await step('bad');
    });
    const plan = (await open().shared.admin.workflow('flows').redrivePlan('r'))!;
    await flow.redrive('r');
    await flow.result('r');
    expect(plan.calls).toMatchObject([
      { name: 'account', action: 'repeat', reason: 'compensated', key: keys[1] },
      { name: 'bad', action: 'retry', reason: 'failed' },
    ]);
    expect(keys[1]).not.toBe(keys[0]);
  }));

test('a redrive that runs nothing again says so, and calls: failed repeats a handled failure', () =>
  simulated(async ({ shared, warnings }) => {
    const { flow, services } = await failed(shared, async (step) => {
      const value = await step('bad').catch(() => undefined);
      await step('report');
      if (value === undefined) throw new Error('incomplete');
    });
    expect((await flow.redrivePlan('r'))!.summary).toContain('No call runs again');
    await flow.redrive('r');
    await expect(flow.result('r')).rejects.toThrow('incomplete');
    expect(warnings.at(-1)).toContain('No call runs again');
    await expect(flow.redrive('r', { calls: 'failed' })).rejects.toThrow('step "report" came after the failure');
    await flow.redrive('r', { calls: 'failed', afterUndone: 'repeat' });
    await flow.result('r');
    expect(services.log).toEqual(['bad 1', 'report 2']);
  }));

test('an error that only quotes the message of a failed call is not caused by it, and the plan says so', () =>
  simulated(async ({ shared }) => {
    const { flow } = await failed(shared, async (step) => {
      const error = await step('bad').catch((error: Error) => error);
      await step('account', { undo: true });
      if (error instanceof Error) throw new Error(`no: ${error.message}`);
    });
    const { calls, summary, refusal } = (await flow.redrivePlan('r'))!;
    expect(calls[0]).toMatchObject({ name: 'bad', action: 'keep', reason: 'handled', hasFailed: true });
    expect(summary).toContain(`runs again only with calls: 'failed': step "bad"`);
    expect(refusal).toBeUndefined();
  }));

test.each([
  ['signal', {}],
  ['signal', { fromStep: 'checkout' }],
  ['event', {}],
] as const)('a %s that came after a compensated call is used again only on request: %j', (kind, rewind) =>
  simulated(async ({ shared, pass }) => {
    const services = new Services('ship');
    const payments = shared.stream<string>('payments');
    const orders = shared.workflow('orders', async (wf) => {
      const payment =
        kind === 'signal' ? wf.receive('paid') : wf.waitFor('paid', payments, { key: wf.id }).then(({ body }) => body);
      await services.step(wf, 'checkout', { undo: true });
      const paid = await payment;
      await services.step(wf, 'ship');
      return paid;
    });
    const pay = async (id: string, body: string): Promise<void> => {
      if (kind === 'signal') await orders.signal(id, 'paid', body, { dedupeKey: body });
      else await payments.append([{ key: id, body, id: `${id}-${body}` }]);
      await pass(5000);
    };
    orders.work();
    for (const id of ['keep', 'repeat']) {
      await orders.start(id);
      await pass(1000);
      await pay(id, 'first');
      await expect(orders.redrive(id, rewind)).rejects.toThrow('"paid" got a signal or an event after a call');
    }
    // A withheld payment stays withheld through a further redrive.
    await orders.redrive('repeat', { ...rewind, afterUndone: 'repeat' });
    await pay('repeat', 'second');
    services.repair();
    for (const afterUndone of ['keep', 'repeat'] as const)
      await orders.redrive(afterUndone, { ...rewind, afterUndone });
    await pay('repeat', 'first');
    expect(await orders.get('repeat')).toMatchObject({ state: 'waiting', signals: [] });
    await pay('repeat', 'third');
    expect([await orders.result('keep'), await orders.result('repeat')]).toEqual(['first', 'third']);
    expect((await orders.replay(['keep', 'repeat'])).mismatches).toEqual([]);
  }),
);

test('the decision covers the children that continue, and a deleted child is not started again', () =>
  simulated(async ({ shared }) => {
    const services = new Services('bad');
    const child = shared.workflow('child', (wf) => signUp((name, options) => services.step(wf, name, options), wf));
    const parent = shared.workflow('parent', (wf) => wf.child('c', child, undefined));
    for (const each of [child, parent]) each.work();
    for (const id of 'ab') await parent.start(id).then(() => parent.result(id).catch(() => {}));
    services.repair();
    await child.delete('parent/b/c');
    await expect(parent.redrive('a')).rejects.toThrow('step "owner" of run parent/a/c came after');
    const skipped: string[] = [];
    const onSkipped = (id: string, { message }: Error): void => void skipped.push(`${id}: ${message}`);
    expect(await parent.redriveAll({ state: 'failed' }, { afterUndone: 'repeat', onSkipped })).toBe(1);
    await parent.result('a');
    expect(services.log).toEqual(['account 3', 'owner 3', 'bad 1']);
    expect(skipped).toEqual([expect.stringMatching(/^b: .*child "c" has been deleted/)]);
  }));

test.each(['first', 'rest'])('the clock continues from the time of a rewind to %s', (fromStep) =>
  simulated(async ({ shared, env, pass }) => {
    const flow = shared.workflow('flows', async (wf) => {
      const startMs = wf.now();
      await wf.step('first', () => {});
      await wf.sleepUntil('rest', wf.now() + 5000);
      return startMs;
    });
    flow.work({ pollMs: DAY });
    await flow.start('r');
    const startMs = await flow.result('r');
    await pass(DAY);
    const redrivenMs = env.clock.wall();
    await flow.redrive('r', { fromStep });
    expect((await flow.result('r')) - startMs > DAY).toBe(fromStep === 'first');
    expect(env.clock.wall() - redrivenMs).toBeGreaterThan(4900);
    expect((await flow.replay(['r'])).mismatches).toEqual([]);
  }),
);
