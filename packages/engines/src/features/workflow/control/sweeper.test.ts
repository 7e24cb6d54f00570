import { expect, test } from 'vitest';
import { permanent, simulated } from '../workflow.fixture.ts';

const MINUTE = 60_000;

test('a child outlasts its keepMs for as long as a redrive of its parent may need it', () =>
  simulated(async ({ shared, pass }) => {
    let booked = 0;
    let isDown = true;
    const payouts = shared.workflow('payouts', async (wf, sends: boolean) => {
      await wf.step('book', () => void (sends && booked++));
      if (sends) await wf.step('send', () => (isDown ? Promise.reject(permanent('down')) : undefined));
    });
    const months = shared.workflow('months', (wf, sends: boolean) => wf.child('ann', payouts, sends));
    const loops = shared.workflow('loops', async (wf, isFirst: boolean) =>
      isFirst ? wf.child('ann', payouts, false).then(() => wf.restart(false)) : wf.receive('never'),
    );
    payouts.work({ keepMs: MINUTE });
    months.work({ keepMs: 5 * MINUTE });
    loops.work();
    await payouts.start('alone', false);
    await loops.start('restarted', true);
    for (const id of ['redriven', 'expired', 'completed']) await months.start(id, id !== 'completed');
    const left = async (): Promise<string[]> => (await payouts.find()).runs.map(({ id }) => id).sort();
    await pass(0.9 * MINUTE);
    expect(await left()).toHaveLength(5);
    await pass(2 * MINUTE);
    expect(await left()).toEqual(['months/expired/ann', 'months/redriven/ann']);
    isDown = false;
    await months.redrive('redriven');
    await months.result('redriven');
    expect(booked).toBe(2);
    await pass(4 * MINUTE);
    expect(await left()).toEqual([]);
  }));
