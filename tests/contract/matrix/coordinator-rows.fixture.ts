/** The rows of the coordinator, its smaller features, its backends and its integrations. */
import {
  clearIdempotencyKey,
  gracefulShutdown,
  idempotency,
  limitDispatch,
  limitFetch,
  limitRequests,
  openBackend,
} from '@quorate/engines';
import { consul } from '@quorate/engines/consul';
import { etcd } from '@quorate/engines/etcd';
import { kafkaTarget } from '@quorate/engines/kafka';
import { memory } from '@quorate/engines/memory';
import { measureProblems, measureQueues, measureStreams } from '@quorate/engines/metrics';
import { mysql } from '@quorate/engines/mysql';
import { traceOperations } from '@quorate/engines/opentelemetry';
import { postgres } from '@quorate/engines/postgres';
import { quorate } from '@quorate/engines/quorate';
import { redis } from '@quorate/engines/redis';
import { sqlite } from '@quorate/engines/sqlite';
import { webhookTarget } from '@quorate/engines/webhooks';
import { zookeeper } from '@quorate/engines/zookeeper';
import {
  type ArgumentsCell,
  type Cell,
  carriedBy,
  ENDS,
  each,
  inContract,
  LOCAL,
  READS,
  type Row,
  type Rows,
  testedIn,
  wrapped,
} from './cells.fixture.ts';
import { IN_TRANSACTION, SMALL_HEAP } from './queue-rows.fixture.ts';
import { CRON, DECLARED_CRON, ONCE, PAUSED_CRON, PAUSED_DECLARED_CRON, SETTINGS } from './scenes.fixture.ts';
import { promisesOnce, reads, writes } from './storage-checks.fixture.ts';
import {
  keepsSmallerLimit,
  outlastsListener,
  refusesInternalName,
  writerExcludesReaders,
} from './work-checks.fixture.ts';

const CONFORMANCE = 'packages/engines/src/conformance';
const BACKENDS = 'tests/backends';

const LISTS: Row = { ...READS, namespaces: 'It lists every name of its coordinator, which is the namespace.' };
const declares = (feature: string): Cell => [inContract(feature, 'conflicts'), inContract(feature, 'hotReload')];
const ACQUIRES: Row = {
  ...LOCAL,
  outcomes: 'A lease that was granted without the knowledge of its caller expires, and protects no work.',
};
const runs = (feature: string): Row => ({ ...ACQUIRES, callbacks: inContract(feature, 'context') });

const COORDINATOR: Rows = {
  'Coordinator.prepare': { ...LOCAL, outcomes: 'It is idempotent, so the caller repeats it whatever has happened.' },
  'Coordinator.close': ENDS,
  ...each('Coordinator', 'locks lostLocks cronJobs queues streams outboxes workflows schedules', LISTS),
  ...each('Admin', 'problems stats streamNames', LISTS),
  'Admin.forgetCodec': { ...LOCAL, outcomes: 'Its only write is its last request.' },
  ...each('Coordinator', 'stream kv within', LOCAL),
  'Coordinator.queue': {
    ...LOCAL,
    namespaces: [
      refusesInternalName((shared) => shared.queue('workflow/orders').add(1), 'queues'),
      refusesInternalName((shared) => shared.queue('workflow/orders').schedules.put('s', { everyMs: 1000 }), 'queues'),
    ],
  },
  ...each('Admin', 'queue workflow stream', LOCAL),
  'Coordinator.outbox': {
    ...LOCAL,
    arguments: { mayBeUndefined: { name: 'It selects nothing: the default is the name of one outbox.' } },
  },
  'Coordinator.transaction': {
    ...LOCAL,
    outcomes: testedIn(
      'tests/backends/sqlite/transactions.test.ts',
      'a callback that is asynchronous, or ends its transaction, is refused',
    ),
  },
  'Coordinator.workflow': { ...LOCAL, declarations: 'Only work() declares the function.' },
  'Coordinator.sagas': { ...LOCAL, declarations: declares('sagas') },
};

const LOCKS: Rows = {
  'Coordinator.lock': { ...LOCAL, namespaces: refusesInternalName((shared) => shared.lock('job/report')) },
  'Coordinator.lockAll': {
    ...LOCAL,
    namespaces: refusesInternalName((shared) => shared.lockAll(['a', 'outbox/events'])),
  },
  'Coordinator.election': {
    ...LOCAL,
    namespaces: refusesInternalName((shared) => shared.election('semaphore/0/exports')),
  },
  'Coordinator.readWriteLock': { ...LOCAL, declarations: writerExcludesReaders },
  'Coordinator.semaphore': {
    ...LOCAL,
    declarations: keepsSmallerLimit(
      async (shared, name, size) => (await shared.semaphore(name, { size }).tryAcquire()) !== undefined,
    ),
  },
  'Coordinator.limit': {
    ...LOCAL,
    declarations: keepsSmallerLimit(
      async (shared, name, size) =>
        (await shared.limit(name, { max: size, windowMs: 3_600_000 / size }).tryAcquire()).taken,
    ),
  },
  ...each('Lock', 'acquire tryAcquire', ACQUIRES),
  ...each('Semaphore', 'acquire tryAcquire', ACQUIRES),
  'MultiLock.acquire': ACQUIRES,
  'Access.acquire': ACQUIRES,
  'Lock.run': runs('locks'),
  'MultiLock.run': runs('locks'),
  'Access.run': runs('locks'),
  'Election.run': runs('elections'),
  'Semaphore.run': runs('semaphores'),
  'LockHandle.guard': LOCAL,
  'MultiLockHandle.guard': LOCAL,
  'LockHandle.release': ENDS,
  'MultiLockHandle.release': ENDS,
  ...each('RateLimiter', 'tryAcquire acquire run reset', {
    ...LOCAL,
    outcomes: "It sends one request, and passes on that request's outcome.",
  }),
  'RateLimiter.remaining': {
    ...READS,
    arguments: { selects: true, mayBeUndefined: { key: 'It names one counter, as in acquire().' } },
  },
};

const CRON_JOBS: Rows = {
  'Coordinator.cron': {
    ...LOCAL,
    declarations: declares('cron jobs'),
    callbacks: [...wrapped('cron jobs'), inContract('cron jobs', 'context')],
    outcomes: inContract('cron jobs', 'outcomes'),
  },
  'Job.history': reads(DECLARED_CRON, (job) => job.history()),
  'Job.pause': writes(DECLARED_CRON, (job) => job.pause()),
  'Job.resume': writes(PAUSED_DECLARED_CRON, (job) => job.resume()),
  'Job.runNow': { ...LOCAL, outcomes: 'It makes the same request as admin.runJob().' },
  'Job.stop': ENDS,
  'Admin.runJob': writes(CRON, (name, { admin }) => admin.runJob(name)),
  'Admin.pauseJob': writes(CRON, (name, { admin }) => admin.pauseJob(name)),
  'Admin.resumeJob': writes(PAUSED_CRON, (name, { admin }) => admin.resumeJob(name)),
  'Admin.removeJob': writes(CRON, (name, { admin }) => admin.removeJob(name)),
};

const STATE: Rows = {
  'Coordinator.once': {
    ...LOCAL,
    identity: promisesOnce(ONCE, (name, body, _, shared) => shared.once(`${name}/new`, () => 1, { body }), {
      canIgnore: false,
    }),
    values: carriedBy('results of once()'),
    callbacks: inContract('once', 'context'),
    outcomes: inContract('once', 'outcomes'),
  },
  'Coordinator.clearOnce': writes(ONCE, (name, shared) => shared.clearOnce(name)),
  'Coordinator.cache': { ...LOCAL, declarations: declares('caches') },
  'Cache.get': {
    ...LOCAL,
    declarations: 'A loader for one call is not declared.',
    values: carriedBy('caches'),
    callbacks: inContract('caches', 'context'),
    outcomes: inContract('caches', 'outcomes'),
    memory: SMALL_HEAP,
  },
  'Cache.invalidate': { ...LOCAL, outcomes: 'An invalidation that took effect unnoticed only causes another load.' },
  'Coordinator.settings': {
    ...LOCAL,
    values: carriedBy('settings'),
    callbacks: [
      inContract('watches', 'context'),
      outlastsListener(async (shared, name, onChange) => {
        const settings = await shared.settings(name, { value: 0 }, { onChange });
        return (value) => settings.set({ value });
      }),
    ],
  },
  'Settings.set': { ...writes(SETTINGS, (settings) => settings.set({ value: 'new' })), values: carriedBy('settings') },
  'Coordinator.register': { ...ACQUIRES, values: carriedBy('registrations') },
  'Registration.update': {
    ...LOCAL,
    values: carriedBy('registrations'),
    outcomes: 'It returns at once, and the value is written until it is stored.',
  },
  'Coordinator.instances': {
    ...LOCAL,
    values: carriedBy('registrations'),
    callbacks: outlastsListener(async (shared, name, onChange) => {
      await shared.instances(name, { onChange, pollMs: 20 });
      return (value) => shared.register(name, value);
    }),
  },
  'Coordinator.ids': ACQUIRES,
  ...each('Ids', 'next ready', LOCAL),
  ...Object.fromEntries(
    ['Settings.close', 'Instances.close', 'Registration.deregister', 'Ids.close'].map((id) => [id, ENDS]),
  ),
};

/** The row of a function with options. */
export const taking = (call: NonNullable<ArgumentsCell['call']>, cells: Partial<Row> = {}): Row => ({
  ...LOCAL,
  arguments: { call },
  ...cells,
});

/** The row of a function that converts its arguments, and has no options that a caller could expect. */
export const CONVERTS: Row = {
  ...LOCAL,
  arguments: { instead: 'It only converts its arguments, and changes no behaviour that options could set.' },
};

const ONE_DATABASE = 'The connection selects the database, and Quorate has no setting that could override it.';
const REGISTRY = { registerMetric() {}, getSingleMetric() {} } as never;

const FUNCTIONS: Rows = {
  memory: taking((options) => memory(options), { namespaces: 'Each call returns a backend of its own.' }),
  sqlite: taking((options) => sqlite('unused.db', options), { namespaces: ONE_DATABASE }),
  mysql: taking((options) => mysql({ query: async () => [[], []] }, options), {
    namespaces: testedIn(`${BACKENDS}/mysql/mysql.test.ts`, 'in a transaction of another database or server'),
  }),
  postgres: taking((options) => postgres({ query: async () => ({ rows: [], rowCount: 0 }) }, options), {
    namespaces: ['whose search_path leads to a tenant', 'of another database or server', 'only in a later schema'].map(
      (title) => testedIn(`${BACKENDS}/postgres/unsafe-clients.test.ts`, title),
    ),
  }),
  redis: taking((options) => redis({ call: async () => undefined }, options), {
    namespaces: testedIn(
      `${BACKENDS}/redis/namespaces.test.ts`,
      'calls are refused while ioredis is in another database',
    ),
  }),
  etcd: taking((options) => etcd(options), {
    namespaces: testedIn(`${BACKENDS}/etcd.test.ts`, 'endpoints of two clusters are refused'),
  }),
  consul: taking((options) => consul(options), {
    namespaces: testedIn(`${BACKENDS}/consul.test.ts`, 'endpoints of two clusters are refused'),
  }),
  zookeeper: taking((options) => zookeeper(options), {
    namespaces: testedIn(`${BACKENDS}/zookeeper.test.ts`, 'the servers of two ensembles are refused'),
  }),
  quorate: taking((options) => quorate({} as never, options), {
    namespaces: testedIn(
      'packages/cluster/src/client/connection/foreign-cluster.test.ts',
      'connects only to the configured cluster id',
    ),
  }),
  openBackend: taking((options) => openBackend('sqlite:unused.db', options), {
    namespaces: testedIn(`${BACKENDS}/postgres/unsafe-clients.test.ts`, 'the schema in a URL separates applications'),
  }),
  limitFetch: taking((options, { limit }) => limitFetch(fetch, limit, options)),
  limitDispatch: taking((options, { limit }) => limitDispatch(limit, options)),
  limitRequests: taking((options, { limit }) => limitRequests(limit, options)),
  gracefulShutdown: taking((options, { shared }) => gracefulShutdown(shared, options)),
  idempotency: taking((options, { shared }) => idempotency(shared, options), {
    identity: testedIn(`${CONFORMANCE}/coordination/once.ts`, 'with mismatch if its body differs'),
    values: testedIn('tests/contract/plain-text.fixture.ts', 'respondOnce'),
    callbacks: inContract('the idempotency middleware', 'context'),
  }),
  clearIdempotencyKey: taking((options, { shared }) => clearIdempotencyKey(shared, 'key', options), {
    outcomes: 'It makes the same request as clearOnce().',
  }),
  kafkaTarget: taking((options) => kafkaTarget({ send: async () => {} }, options)),
  webhookTarget: taking(
    (options: object) => webhookTarget({ url: 'https://example.com', secret: 'whsec_', ...options }),
    {
      identity: testedIn(
        'packages/engines/src/features/stream/stream.test.ts',
        'the Kafka and webhook targets are handlers',
      ),
    },
  ),
  traceOperations: taking((options) => traceOperations(options)),
  measureProblems: taking((options, { shared }) => measureProblems(REGISTRY, shared, options)),
  measureQueues: taking((options, { shared }) => measureQueues(REGISTRY, shared, options)),
  measureStreams: taking((options, { shared }) => measureStreams(REGISTRY, shared, options)),
  measureOperations: CONVERTS,
  requestTransaction: { ...CONVERTS, outcomes: IN_TRANSACTION },
  ...Object.fromEntries(
    'toKysely toTypeOrm fromDrizzle fromKnex fromKysely fromPrisma fromSequelize fromTypeOrm'
      .split(' ')
      .map((name) => [name, CONVERTS]),
  ),
};

export const COORDINATOR_ROWS: Rows = { ...COORDINATOR, ...LOCKS, ...CRON_JOBS, ...STATE, ...FUNCTIONS };
