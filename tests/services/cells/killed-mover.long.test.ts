import { afterAll, beforeAll, expect, test } from 'vitest';
import { COMMAND } from '../../../tools/test/command.ts';
import { Example, otherThan } from './example.fixture.ts';

const example = new Example();
beforeAll(() => example.start());
afterAll(() => example.stop());

const STEPS = ['copying', 'fencing', 'catching-up', 'cutting-over', 'redirecting', 'cleaning', 'rolling-back'];
/** A move writes to the ownership tables ten times. */
const FAULTS = [
  ...STEPS.map((step) => `kill-at:${step}`),
  ...Array.from({ length: 10 }, (_, n) => `kill-after:${n + 1}`),
];

test('a drain whose mover is killed continues when it is run again', async () => {
  const from = await example.control.locate('globex');
  await example.underLoad('globex', async () => {
    expect((await example.cells(['drain', from], 'kill-after:6')).status).toBe(-1);
    await expect.poll(async () => (await example.control.status()).isInterrupted, { timeout: 60_000 }).toBe(true);
    expect(await example.cells(['drain', from])).toMatchObject({ status: 0, out: expect.stringContaining('is empty') });
  });
  const { addresses, buckets } = (await example.control.status()).cells.find(({ name }) => name === from)!;
  expect(buckets).toBe(0);
  expect((await example.cells(['add', from, addresses!.join()])).status).toBe(0);
});

test('no request fails and no write is lost when the mover is killed at each step', async () => {
  await example.spawn([COMMAND, 'cells', 'resume', '--watch'], /watching/);
  for (const fault of FAULTS) {
    const from = await example.control.locate('acme');
    await example.underLoad('acme', async () => {
      expect((await example.cells(['move', 'acme', otherThan(from)], fault)).status, fault).toBe(-1);
      await expect.poll(async () => (await example.control.status()).moves, { timeout: 60_000 }).toEqual([]);
    });
    expect(await example.control.locate('acme'), fault).toBe(fault.endsWith('rolling-back') ? from : otherThan(from));
  }
});
