/** Inspects the stored runs, and then lets them finish. */
import { same, sameAsRecorded } from '../support/checks.mjs';
import { RUNNER, TEXT } from '../support/values.mjs';
import { forValues, VALUES, workflowsOf } from './application.mjs';

export async function workflows(shared, { runs }) {
  const called = [];
  const act = (key) => {
    called.push(key);
    return 'after';
  };
  const flows = workflowsOf(shared, act, false);
  const { parcels, orders, faulty, mirror, echo } = flows;

  // Everything is inspected before a worker starts. A run that waits for a child is queued again after a day, to look
  // for the child.
  delete runs.parent.state;
  for (const [id, recorded] of Object.entries(runs)) sameAsRecorded(`the run ${id}`, await orders.get(id), recorded);
  same(
    'the finished runs',
    (await orders.list('completed')).runs.map(({ id }) => id),
    ['completed'],
  );
  const found = async (filter) => (await orders.find(filter)).runs.map(({ id }) => id).sort();
  same('the runs that are found', await found({}), Object.keys(runs).sort());
  for (const id of Object.keys(runs)) {
    const { state } = await orders.get(id);
    same(`the run ${id} by its state`, (await found({ state, idPrefix: id })).includes(id), true);
  }
  same('a stuck run', (await faulty.get('stuck')).state, 'stuck');
  same('results of runs', await forValues((id) => mirror.result(`echo/${id}/child`)), VALUES);
  same(
    'signals that wait',
    await forValues(async (id) => (await echo.get(id)).signals.map(({ value }) => value)),
    VALUES.map((value) => [value]),
  );
  for (const flow of [orders, echo]) same('mismatches of a replay', (await flow.replay()).mismatches, []);
  await orders
    .start('completed', { items: ['another'] })
    .catch((error) => same('the refusal of another input', error.code, 'mismatch'));
  await orders.signal('sleeping long', 'payment', 20, { dedupeKey: TEXT });
  same('a repeated signal', (await orders.get('sleeping long')).signals, []);

  for (const flow of Object.values(flows)) flow.work(RUNNER);
  await orders.signal('waiting', 'payment', 30);
  await orders.cancel('to be undone');
  await parcels.signal('orders/parent/desk', 'delivered', 'after');
  await faulty.redrive('stuck');
  await forValues((id) => echo.signal(id, 'go'));
  const ends = {
    completed: ['before', 20, [['lamp', 'before']], 'before'],
    waiting: ['before', 30, [], 'after'],
    sleeping: ['before', 20, [], 'after'],
    parent: [
      'before',
      20,
      [
        ['lamp', 'before'],
        ['desk', 'after'],
      ],
      'after',
    ],
    running: ['after', 20, [], 'after'],
    retrying: ['after', 20, [], 'after'],
    queued: ['after', 20, [], 'after'],
    failed: 'run-failed',
    'timing out': 'run-failed',
    cancelled: 'run-cancelled',
    'to be undone': 'run-cancelled',
  };
  await Promise.all(
    Object.entries(ends).map(async ([id, end]) =>
      same(`the end of the run ${id}`, await orders.result(id).catch((error) => error.reason ?? error), end),
    ),
  );
  same('the redriven run', await faulty.result('stuck'), 'before');
  same(
    'values in journals',
    await forValues((id) => echo.result(id)),
    VALUES.map((value) => Array(5).fill(value)),
  );
  same('a run that still sleeps', (await orders.get('sleeping long')).state, 'waiting');
  same(
    'the steps that ran',
    called.sort(),
    [
      ...['running', 'retrying', 'queued'].map((id) => `orders/${id}/reserve`),
      ...['waiting', 'sleeping', 'parent', 'running', 'retrying', 'queued'].map((id) => `orders/${id}/close`),
      ...['timing out', 'to be undone'].map((id) => `undo orders/${id}/reserve of before`),
    ].sort(),
  );
}
