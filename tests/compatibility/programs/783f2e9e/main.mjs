/** Opens samples with contexts, triggers, runs that wait for events, and a run that `startWith` has begun. */
import { runPart, same } from '../support/checks.mjs';
import { configureCluster, quorate, serverUrl, startCluster } from '../support/servers.mjs';
import { BASE_PORT, openApplication, tenants } from './application.mjs';

const WAIT = { waitMaxMs: 40_000 };

async function resumeWork(url) {
  const { shared, events, receipts, orders, tickets, startTriggers, append } = await openApplication(url);
  same(
    'the owners of the groups',
    (await events.groups()).map(({ name, owner }) => `${name}: ${owner.kind} ${owner.name} ${owner.role}`),
    [
      'orders: workflow orders trigger',
      'receipts: queue receipts trigger',
      'workflow/orders: workflow orders waits',
      'workflow/tickets: workflow tickets waits',
    ],
  );
  const { state, trigger, restarts } = await orders.get('a');
  same('a triggered run', [state, trigger, restarts], ['waiting', { stream: 'events', position: 1 }, 1]);

  await append('a', 'shipped', 'rated');
  await append('b', 'shipped', 'packed', 'rated');
  await append('t', 'second answer');
  // Only the stored registrations can wake the waiting runs.
  for (const workflow of [orders, tickets]) workflow.work();
  same('a run that has passed over an event', await orders.result('a', WAIT), [
    'acme',
    'paid',
    'shipped',
    'packed',
    'rated',
  ]);
  same('a run from startWith', await tickets.result('t', WAIT), ['initech', 'second ticket', 'second answer']);

  await events.seek('receipts', 'earliest');
  await Promise.all(startTriggers().map((each) => each.stopWhenCaughtUp()));
  same('a run from an event that was left', await orders.result('b', WAIT), [
    'globex',
    'paid',
    'shipped',
    'packed',
    'rated',
  ]);
  const jobs = [];
  await receipts.work(({ data }) => void jobs.push(`${data} ${tenants.getStore()}`)).stopWhenEmpty();
  same('the jobs after a replay', jobs.toSorted(), ['a acme', 'b globex']);
  await shared.close();
}

async function backup(directory) {
  for (const file of configureCluster(`${directory}/data`, BASE_PORT))
    await quorate(['restore', `${directory}/quorate.backup`, '--config', file]);
  const nodes = await startCluster(`${directory}/data`, BASE_PORT);
  await resumeWork(`quorate://${nodes.endpoints}`);
  await nodes.kill();
}

await runPart({
  redis: () => resumeWork(serverUrl),
  sqlite: (directory) => resumeWork(`sqlite:${directory}/app.db`),
  backup,
});
