import { expect, test } from 'vitest';
import { attach } from '../../../runtime/attach.ts';
import { type Setting, simulated } from '../workflow.fixture.ts';
import { type OperatorSignal, signalAsOperator } from './operator-signals.ts';

/** Returns a function that sends to the open wait of run 7, as a page that was opened now would. */
async function openPage({ shared, pass }: Setting): Promise<(value: unknown) => Promise<string>> {
  await pass(100);
  const runs = shared.admin.workflow('payments');
  const wait = (await runs.get('7'))!.steps.findLast(({ type }) => type === 'receive');
  return async (value) => {
    const signal: OperatorSignal = { run: '7', name: 'approve', value, wait, waitMaxMs: 1000 };
    return (await signalAsOperator(attach(shared, 'test'), runs, signal)).kind;
  };
}

const twice = ({ shared }: Setting) =>
  shared.workflow('payments', async (wf) => [await wf.receive('approve'), await wf.receive('approve')]);

test('of two simultaneous signals to one wait, the second never reaches the next wait', () =>
  simulated(async (setting) => {
    const payments = twice(setting);
    payments.work();
    await payments.start('7');
    const send = await openPage(setting);
    expect(await Promise.all([send('ann'), send('bob')])).toEqual(['received', 'late']);
    expect(await send('cy')).toBe('late');
    expect(await payments.get('7')).toMatchObject({
      state: 'waiting',
      signals: [{ value: 'bob', error: expect.stringContaining('has ended') }],
    });
    await payments.signal('7', 'approve', 'application');
    expect(await payments.result('7')).toEqual(['ann', 'application']);
  }));

test('without a worker, the first signal to a wait is pending and the second is not sent', () =>
  simulated(async (setting) => {
    const payments = twice(setting);
    const worker = payments.work();
    await payments.start('7');
    const send = await openPage(setting);
    await worker.stop();
    expect([await send('ann'), await send('bob')]).toEqual(['pending', 'late']);
    payments.work();
    expect(await (await openPage(setting))('cy')).toBe('received');
    expect(await payments.result('7')).toEqual(['ann', 'cy']);
  }));

test.each(['in the same run', 'after a restart'])('a signal to a wait that times out reaches none %s', (where) =>
  simulated(async (setting) => {
    const payments = setting.shared.workflow('payments', async (wf, isFirst: boolean) => {
      if (isFirst) await wf.race([wf.receive('approve'), wf.sleep('limit', 1000)]);
      return isFirst && where === 'after a restart' ? wf.restart(false) : wf.receive('approve');
    });
    const worker = payments.work();
    await payments.start('7', true);
    const send = await openPage(setting);
    await worker.stop();
    await setting.pass(2000);
    expect(await send('too late')).toBe('pending');
    payments.work();
    expect(await (await openPage(setting))('in time')).toBe('received');
    expect(await payments.result('7')).toBe('in time');
  }),
);

test('a signal that a wait has taken stays taken when the run is replayed', () =>
  simulated(async (setting) => {
    const payments = twice(setting);
    const worker = payments.work();
    await payments.start('7');
    await (await openPage(setting))('ann');
    await worker.stop();
    twice({ ...setting, shared: setting.open().shared }).work();
    await payments.signal('7', 'approve', 'bob');
    expect(await payments.result('7')).toEqual(['ann', 'bob']);
  }));
