import { expect, test } from 'vitest';
import { sandbox } from '../../testing/sandbox.ts';
import type { Warning } from '../warnings.ts';
import type { FailedWork } from './work.ts';

const fail = (): never => {
  throw new Error('down');
};

test('a warning about failed work has the fields of onFailed, and one about a retry has no state', async () => {
  await using box = sandbox({ ioMaxMs: 0 });
  const [warnings, failures]: [Warning[], FailedWork[]] = [[], []];
  const shared = box.instance({
    context: () => ({ tenant: 'acme' }),
    onWarning: (warning) => void warnings.push(warning),
    onFailed: (failure) => failures.push(failure),
  });
  shared.queue('mail').work(fail, { attemptsMax: 2 });
  shared.stream('events').consume('audit', fail, { attemptsMax: 2 });
  const orders = shared.workflow('orders', (wf) => wf.step('charge', fail));
  orders.work();
  await box.result(shared.queue('mail').add(0, { id: 'job-7' }));
  await box.result(shared.stream('events').append([{ id: 'event-7', key: 'a', body: 0 }]));
  await box.result(orders.start('run-7'));
  await box.advance(60_000);
  expect(failures).toHaveLength(3);
  for (const { error: _error, ...fields } of failures) expect(warnings).toContainEqual(expect.objectContaining(fields));
  const retries = warnings.filter(({ state }) => state === undefined).toSorted((a, b) => a.id!.localeCompare(b.id!));
  const common = { attempt: 1, context: { tenant: 'acme' } };
  expect(retries).toMatchObject([
    { ...common, kind: 'stream', id: 'event-7', group: 'audit' },
    { ...common, kind: 'queue', id: 'job-7' },
    { ...common, kind: 'workflow', id: 'run-7', step: 'charge' },
  ]);
});
