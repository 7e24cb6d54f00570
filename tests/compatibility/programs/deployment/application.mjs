/**
 * One process of an application under load: it produces and handles jobs, runs and events, and notes each call and
 * each effect in a ledger. Arguments: the checkout whose Quorate it uses, the backend's URL, the ledger, and its name.
 */
import { appendFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';

const [checkout, url, ledger, name] = process.argv.slice(2);
const { openBackend } = await import(createRequire(`${checkout}/`).resolve('@quorate/engines'));
const note = (kind, id, fact) => appendFileSync(ledger, `${JSON.stringify({ process: name, kind, id, fact })}\n`);

const shared = await openBackend(url, { onWarning() {} });
const WORKER = { concurrentMax: 4, ttlMs: 4000, pollMs: 100, keepMs: 3_600_000 };
const jobs = shared.queue('jobs');
const events = shared.stream('events');
const orders = shared.workflow('orders', async (wf, id) => {
  await wf.step('reserve', () => note('run', id, 'effect'));
  await wf.receive('payment');
  await wf.step('ship', () => note('signal', id, 'effect'));
});

jobs.work(({ data }) => sleep(5).then(() => note('job', data, 'effect')), WORKER);
orders.work(WORKER);
events.consume('ledger', ({ body }) => note('event', body, 'effect'), { ttlMs: 4000, pollMs: 100 });

/** Returns whether the call was acknowledged. */
async function call(kind, id, send) {
  const fact = await send().then(
    () => 'acknowledged',
    (error) => (error.outcome === 'unknown' ? 'unknown' : 'rejected'),
  );
  note(kind, id, fact);
  return fact === 'acknowledged';
}

let isProducing = true;
async function produce(each) {
  for (let n = 0; isProducing; n++) await each(`${name} ${n}`, n).then(() => sleep(30));
}
const producers = Promise.all([
  produce((id, n) => call('job', id, () => jobs.add(id, [{}, { key: `${name} ${n % 4}` }, { id }][n % 3]))),
  produce((id, n) =>
    call('event', id, () =>
      events.append([{ key: `key ${n % 5}`, body: id, ...(n % 2 && { id: id.replace(' ', '-') }) }]),
    ),
  ),
  produce(async (id) => {
    if (await call('run', id, () => orders.start(id, id)))
      await call('signal', id, () => orders.signal(id, 'payment', 1));
  }),
]);

process.on('disconnect', () => process.exit());
process.on('message', async (command) => {
  isProducing = false;
  await producers;
  if (command === 'close') await shared.close({ jobsMs: 20_000, timeoutMs: 30_000 });
  process.send('done');
});
process.send('ready');
