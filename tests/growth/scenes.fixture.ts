/** Every public operation that reads, changes many items, or maintains a feature. All backends run this one list. */
import { writeStats } from '@quorate/engines/internal';
import { actorAdmin, defineActor, inspectActors, startActors } from 'quorate/actors';
import {
  drain,
  flat,
  HOUR_MS,
  PAGE,
  PATIENT,
  paged,
  refuse,
  repeat,
  type Scene,
  scene,
  times,
  until,
} from './scene.fixture.ts';
import { bulkRuns, events, names, partitions, queues, schedules, streams, workflows } from './work-scenes.fixture.ts';

const nothing = () => ({});

const locks = scene({
  size: 'few',
  open: nothing,
  // A coordinator would release its locks when it closes.
  fill: ({ shared: { backend }, size }) =>
    repeat(size + 1, (n) => {
      const name = n === 0 ? 'rare' : `lock-${n}`;
      return backend.leases.acquire({ name, attempt: `${n}`.padStart(24, '0'), ttlMs: 100_000, waits: false });
    }),
  operations: {
    'shared.locks': paged(({ shared }) => shared.locks()),
    'shared.locks with a prefix': flat(({ shared }) => shared.locks('rare')),
    'shared.lostLocks': flat(({ shared }) => shared.lostLocks()),
  },
});

const NIGHTLY = { everyMs: 1e12 };

const cron = scene({
  size: 'few',
  open: nothing,
  fill: ({ shared, size }) => repeat(size, (n) => shared.cron(`job-${n}`, NIGHTLY, () => {})),
  operations: {
    'shared.cronJobs': paged(({ shared }) => shared.cronJobs()),
    'admin.pauseJob': flat(({ shared }) => shared.admin.pauseJob('job-1')),
    'admin.resumeJob': flat(({ shared }) => shared.admin.resumeJob('job-1')),
    'admin.runJob': flat(({ shared }) => shared.admin.runJob('job-1')),
    'admin.removeJob': flat(({ shared }) => shared.admin.removeJob('job-1')),
    'job.history': flat(async ({ shared }) => {
      await using job = await shared.cron('job-2', NIGHTLY, () => {});
      await job.history();
    }),
  },
});

const registry = scene({
  size: 'few',
  open: nothing,
  async fill({ shared, size }) {
    const { records } = shared.backend;
    await shared.register('api', { url: 'http://10.0.0.7' }, { id: 'original' });
    // A coordinator deregisters its instances when it closes, so these are copies.
    const { value } = (await records.get('instances/api/value/original'))!;
    await repeat(size, (n) => records.put(`instances/api/value/${n}`, value, 0n));
    await repeat(size, (n) => shared.once(`order-${n}`, () => n));
  },
  operations: {
    'shared.instances of another service': flat(async ({ shared }) => (await shared.instances('web')).close()),
    'shared.settings': flat(async ({ shared }) => (await shared.settings('flags', { isOn: false })).close()),
    'shared.once': flat(({ shared }) => shared.once('order-1', refuse)),
    'shared.clearOnce': flat(({ shared }) => shared.clearOnce('order-1')),
    'shared.instances': paged(async ({ shared }) => (await shared.instances('api')).close()),
  },
});

const caches = scene({
  size: 'few',
  open: (shared) => ({ rates: shared.cache('rates', (key) => key, { freshMs: HOUR_MS }) }),
  fill: ({ rates, size }) => repeat(size, (n) => rates.get(`${n}`)),
  operations: {
    'cache.get': flat(({ rates }) => rates.get('1')),
    'cache.invalidate': flat(({ rates }) => rates.invalidate('1')),
  },
});

const limits = scene({
  needs: 'rate-limits',
  size: 'few',
  open: (shared) => ({ limit: shared.limit('mail', { max: 10, windowMs: HOUR_MS, ...PATIENT }) }),
  fill: ({ limit, size }) => repeat(size, (n) => limit.tryAcquire({ key: `${n}` })),
  operations: {
    'limit.remaining': flat(({ limit }) => limit.remaining({ key: '1' })),
    'limit.reset': flat(({ limit }) => limit.reset({ key: '1' })),
  },
});

const processes = scene({
  needs: 'queues',
  size: 'few',
  open: nothing,
  fill({ shared, env, size }) {
    const workers = [{ queue: 'mail', ageMs: 0 }];
    const report = new TextEncoder().encode(JSON.stringify({ host: 'a', pid: 1, seenAtMs: env.clock.wall(), workers }));
    return repeat(size, (n) => shared.backend.records.put(`queue-workers/${n}`, report, 0n));
  },
  operations: { 'queue.workers': paged(({ shared }) => shared.queue('mail').workers()) },
});

const sagas = scene({
  size: 'few',
  open: (shared) => ({
    shipments: shared.sagas<boolean>(
      'shipments',
      [{ name: 'ship', attemptsMax: 1, run: ({ input }) => input || Promise.reject(new Error('no answer')) }],
      { autoRecover: false },
    ),
  }),
  fill: ({ shipments, size }) => repeat(size, (n) => shipments.run(`${n}`, n % 10 === 0)),
  operations: {
    'shared.openSagas': paged(({ shared }) => shared.openSagas()),
    'shared.openSagas of another name': flat(({ shared }) => shared.openSagas('refunds')),
    'sagas.stuck': paged(({ shipments }) => shipments.stuck()),
    'admin.inspectSaga': flat(({ shared }) => shared.admin.inspectSaga('shipments', '1')),
    'admin.retrySaga': flat(({ shared }) => shared.admin.retrySaga('shipments', '1')),
    'sagas.retry': flat(({ shipments }) => shipments.retry('2')),
  },
});

const outboxes = scene({
  needs: 'outboxes',
  size: 'few',
  open: (shared) => ({ outbox: shared.outbox('events') }),
  async fill({ shared, outbox, env, size }) {
    const messages = times(size, (n) => ({ key: `${n}`, body: n }));
    if (shared.capabilities.includes('sync-transactions'))
      await shared.transaction((db) => shared.within(db).send(outbox, ...messages));
    else if (shared.capabilities.includes('transactions'))
      await shared.transaction((tx) => outbox.send(tx, ...messages));
    else await outbox.send(undefined, ...messages);
    void outbox.relay(refuse, { attemptsMax: 1, retryDelayMs: () => 1 }).catch(() => {});
    await until(env, async () => (await shared.outboxes())[0]?.parked === size);
  },
  operations: {
    'shared.outboxes': paged(({ shared }) => shared.outboxes()),
    'outbox.deadLetters': paged(({ outbox }) => outbox.deadLetters()),
    'outbox.deadLetters of a page': flat(({ outbox }) => outbox.deadLetters(PAGE)),
    'outbox.redrive': flat(({ outbox }) => outbox.redrive('1')),
    'outbox.drop': flat(({ outbox }) => outbox.drop('2')),
    'admin.redriveDeadLetters': flat(({ shared }) => shared.admin.redriveDeadLetters('events', '3')),
    'admin.dropDeadLetters': flat(({ shared }) => shared.admin.dropDeadLetters('events', '4')),
  },
});

const kv = scene({
  needs: 'kv',
  size: 'many',
  open: (shared) => ({ store: shared.kv() }),
  fill: ({ store, size }) =>
    repeat(size / 100, (page) =>
      times(100, (n) => n)
        .reduce((all, n) => all.set(['a', page, n], n), store.atomic())
        .commit(),
    ),
  operations: {
    'kv.get': flat(({ store }) => store.get(['a', 0, 1])),
    'kv.getMany': flat(({ store }) => store.getMany(times(5, (n) => ['a', 0, n]))),
    'kv.list of a page': flat(({ store }) => drain(store.list({ prefix: ['a'] }, { ...PAGE, reverse: true }))),
    'kv.list': paged(({ store }) => drain(store.list({ prefix: ['a'] }))),
    'kv.keys': paged(({ store }) => drain(store.keys({ prefix: ['a'] }))),
    'kv.count': paged(({ store }) => store.count({ prefix: ['a'] })),
    'kv.snapshot': flat(({ store }) => store.snapshot((snapshot) => snapshot.get(['a', 0, 1]))),
    'kv.deleteRange': paged(({ store }) => store.deleteRange({ prefix: ['a'] })),
  },
});

const cart = defineActor('cart', { state: () => ({ items: 0 }), calls: { add: (self) => ++self.state.items } });

const actors = scene({
  needs: 'actors',
  size: 'few',
  open: (shared) => ({ admin: actorAdmin(shared, PATIENT) }),
  async fill({ shared, size }) {
    const host = await startActors(shared, { cart }, { shards: 1, tls: false });
    await repeat(size + 1, (n) => host.cart(n === 0 ? 'rare' : `${n}`).add());
    await host.close();
  },
  operations: {
    inspectActors: flat(({ shared }) => inspectActors(shared)),
    'actorAdmin.get': flat(({ admin }) => admin.get(cart, 'rare')),
    'actorAdmin.list': paged(({ admin }) => drain(admin.list(cart))),
    'actorAdmin.list with a prefix': flat(({ admin }) => drain(admin.list(cart, { prefix: 'rare' }))),
    'actorAdmin.dropMessage': flat(({ admin }) => admin.dropMessage(cart, 'rare', '0'.repeat(32))),
    'actorAdmin.delete': flat(({ admin }) => admin.delete(cart, 'rare')),
    // It starts a host, and polls for the outcome of each command.
    'actorAdmin.deleteAll': paged(({ admin }) => admin.deleteAll(cart), 30),
  },
});

/** It examines what the earlier scenes have left. */
const problems = scene({
  size: 'few',
  open: nothing,
  fill: async () => {},
  operations: { 'admin.problems': paged(({ shared }) => shared.admin.problems(PATIENT)) },
});

const stats = scene({
  needs: 'queues',
  size: 'few',
  open: nothing,
  fill: ({ shared, env, size }) =>
    writeStats(
      shared.context,
      times(size, (n) => ({ kind: 'queue', name: `counted ${n}`, at: new Date(env.clock.wall()), added: 1 }) as const),
    ),
  operations: {
    'admin.stats': paged(({ shared }) => shared.admin.stats(PATIENT)),
    'queue.stats': flat(({ shared }) => shared.queue('counted 0').stats()),
    'workflow.stats': flat(({ shared }) => shared.admin.workflow('orders').stats()),
    'stream.stats': flat(({ shared }) => shared.stream('orders').stats()),
  },
});

/** They run in this order, on the same data. */
export const SCENES: readonly Scene[] = [
  locks,
  cron,
  registry,
  caches,
  limits,
  queues,
  workflows,
  bulkRuns,
  schedules,
  events,
  partitions,
  processes,
  sagas,
  outboxes,
  kv,
  actors,
  stats,
  problems,
  names,
  streams,
];
