/**
 * One process of an application under load: it produces and handles work of every feature, and notes each call and each
 * effect in a ledger. Arguments: the checkout whose Quorate it uses, the backend's URL, the ledger, and its name.
 */
import { appendFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';

const [checkout, url, ledger, name] = process.argv.slice(2);
const load = (specifier) => import(createRequire(`${checkout}/`).resolve(specifier));
const [{ openBackend }, { defineActor, startActors }] = await Promise.all(
  ['@quorate/engines', '@quorate/actors'].map(load),
);
const note = (kind, id, fact) => appendFileSync(ledger, `${JSON.stringify({ process: name, kind, id, fact })}\n`);

const shared = await openBackend(url, { onWarning() {} });
const POLLING = { ttlMs: 10_000, pollMs: 100 };
const WORKER = { ...POLLING, concurrentMax: 4, keepMs: 3_600_000 };
/** Resolves with the first command of the test. */
const command = Promise.withResolvers();

// The first attempt of every tenth job fails, so that both releases store errors and retries.
const jobs = shared.queue('jobs');
jobs.work(
  async ({ data, attempt }) => {
    if (attempt === 1 && data.endsWith('7')) throw new Error(`job ${data} has failed`);
    await sleep(5);
    note('job', data, 'effect');
  },
  { ...WORKER, retryDelayMs: () => 200 },
);

const events = shared.stream('events');
events.consume('ledger', ({ body }) => note('event', body, 'effect'), POLLING);

// The sleep lets another process continue the run.
const orders = shared.workflow('orders', async (wf, id) => {
  await wf.step('reserve', () => note('run', id, 'effect'));
  await wf.receive('payment');
  await wf.sleep('packing', 1000);
  await wf.step('ship', () => note('signal', id, 'effect'));
});
orders.work(WORKER);

const sales = shared.stream('sales');
const deliveries = shared.workflow('deliveries', async (wf) => {
  await wf.waitFor('delivery', sales, { key: wf.id, when: ({ body }) => body === 'delivered' });
  await wf.step('bill', () => note('trigger', wf.id, 'effect'));
});
deliveries.work(WORKER);
deliveries.on(sales, ({ key, body }) => (body === 'paid' ? { start: key } : undefined), {
  ...POLLING,
  from: 'earliest',
});

const ticks = shared.queue('ticks');
ticks.work(({ id }) => note('tick', id.split('@')[1], 'effect'), WORKER);
await ticks.schedules.put('second', { everyMs: 1000, missed: 'all', overlap: 'allow' });

// Each process leaves one saga unfinished when it shuts down, which another process must recover.
const HANDOVER = `${name} handover`;
async function pay({ input }) {
  if (input === HANDOVER && (await command.promise) === 'close') throw new Error('left to another process');
  note('saga', input, 'effect');
}
const reserve = ({ input }) => input === HANDOVER && note('saga', input, 'acknowledged');
const payments = shared.sagas(
  'payments',
  [
    { name: 'reserve', run: reserve, compensate() {} },
    { name: 'pay', run: pay, attemptsMax: 100 },
  ],
  { ttlMs: POLLING.ttlMs },
);
payments.recover({ pollMs: 500 }).catch(() => {});
payments.run(HANDOVER, HANDOVER).catch(() => {});

const outbox = shared.capabilities.includes('outboxes') ? shared.outbox('messages') : undefined;
outbox?.relay(({ body }) => note('message', body, 'effect'), POLLING).catch(() => {});
const send = (message) =>
  shared.transaction((tx) =>
    shared.capabilities.includes('sync-transactions')
      ? shared.within(tx).send(outbox, message)
      : outbox.send(tx, message),
  );

const counter = defineActor('counter', { state: () => 0, calls: { add: (self) => ++self.state } });
const actors = await startActors(shared, { counter }, { shards: 4 });

// Three processes ask for 45 units in all.
const quota = shared.limit('quota', { max: 40, windowMs: 365 * 86_400_000 });
for (let n = 0; n < 15; n++) if ((await quota.tryAcquire()).taken) note('quota', `${name} ${n}`, 'effect');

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
  for (let n = 0; isProducing; n++) await each(`${name} ${n}`, n).then(() => sleep(200));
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
  produce((id) =>
    call('trigger', id, async () => {
      await sales.append([{ key: id, body: 'paid' }]);
      await sleep(100);
      await sales.append([{ key: id, body: 'delivered' }]);
    }),
  ),
  produce((id) => call('saga', id, () => payments.run(id, id))),
  produce((id, n) =>
    call('actor', id, async () => {
      const count = await actors.counter(`${n % 8}`).add();
      note('count', `${n % 8} ${count}`, 'effect');
      note('actor', id, 'effect');
    }),
  ),
  outbox && produce((id, n) => call('message', id, () => send({ key: `key ${n % 5}`, body: id }))),
]);

process.on('disconnect', () => process.exit());
process.on('message', async (received) => {
  isProducing = false;
  await producers;
  command.resolve(received);
  if (received === 'close') await shared.close({ jobsMs: 20_000, timeoutMs: 30_000 });
  process.send('done');
});
process.send('ready');
