/** An instance of every public class and interface, on which the column `arguments` calls the methods. */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Coordinator, defineWorkflow, type Sharing } from '@quorate/engines';
import { memory } from '@quorate/engines/memory';
import { redis } from '@quorate/engines/redis';
import { sqlite } from '@quorate/engines/sqlite';
import { services } from '@quorate/services';
import { cell, cellControl, cellRouter, memoryCellStore } from '@quorate/services/cells';
import { startNode } from 'quorate';
import { actorAdmin, defineActor, startActors } from 'quorate/actors';
import type { Tools } from './cells.fixture.ts';
import { YEARLY } from './scenes.fixture.ts';

// These ports are below the ephemeral range and unused by other tests.
const PORT = 7893;
const QUIET = { onWarning() {}, handleSignals: false };

/** The objects by the name of their type. Each implementation of an interface is listed. */
type Subjects = Record<string, object | readonly object[]>;

/** Resolves with the object that a callback receives. */
const received = (start: (keep: (subject: object) => void) => unknown): Promise<object> =>
  new Promise((resolve, reject) => void Promise.resolve(start(resolve)).catch(reject));

async function features(shared: Coordinator): Promise<Subjects> {
  const [queue, batches, stream] = [shared.queue('jobs'), shared.queue('batches'), shared.stream('events')];
  const workflow = shared.workflow('runs', async () => {});
  const [lock, locks, access] = [shared.lock('a'), shared.lockAll(['b', 'c']), shared.readWriteLock('d')];
  await Promise.all([queue.add(1), batches.add(1), stream.append([{ key: 'k', body: 1 }])]);
  return {
    Coordinator: shared,
    Admin: shared.admin,
    Queue: [queue, shared.admin.queue('jobs')],
    QueueJob: await received((keep) => queue.work(keep)),
    QueueBatchJob: await received((keep) => batches.workBatches(([job]) => keep(job!))),
    QueueWorker: [shared.queue('idle').work(() => {}), workflow.work()],
    Schedules: [queue.schedules, workflow.schedules],
    Stream: stream,
    StreamBatch: await received((keep) => stream.consumeBatches('batches', (_events, batch) => keep(batch))),
    StreamConsumer: stream.consume('all', () => {}),
    Outbox: shared.outbox(),
    Workflow: workflow,
    WorkflowRuns: [workflow, shared.admin.workflow('runs')],
    WorkflowClient: shared.workflow(defineWorkflow('runs')),
    AdminWorkflow: shared.admin.workflow('runs'),
    Sagas: shared.sagas('sagas', [{ name: 'a', run() {} }]),
    StepTools: await received((keep) =>
      shared.sagas('tools', [{ name: 'a', run: (_scope, call) => keep(call) }]).run('a', 1),
    ),
    Lock: lock,
    LockHandle: await lock.acquire(),
    MultiLock: locks,
    MultiLockHandle: await locks.acquire(),
    Access: [access.read, access.write],
    Election: shared.election('e'),
    Semaphore: shared.semaphore('f', { size: 1 }),
    RateLimiter: shared.limit('g', { perSecond: 1 }),
    Job: await shared.cron('cron', YEARLY, () => {}),
    Cache: shared.cache('cache', () => 1, { freshMs: 1 }),
    Settings: await shared.settings('settings', {}),
    Registration: await shared.register('service', 1),
    Instances: await shared.instances('service'),
    Ids: await shared.ids('ids'),
    'kv:Kv': shared.kv(),
    'kv:KvReader': shared.kv(),
    'kv:KvTransaction': await received((keep) => shared.kv().transaction(keep)),
  };
}

async function actors(shared: Coordinator): Promise<Subjects> {
  const selves: object[] = [];
  const box = defineActor('box', { state: () => 0, calls: { keep: (given) => void selves.push(given) } });
  const handle = await startActors(shared, { box }, { shards: 2, tls: false });
  await handle.box('one').keep();
  return {
    'actors:ActorsHandle': handle,
    'actors:ActorAdmin': actorAdmin(shared),
    'actors:ActorSelf': selves,
    'actors:ActorReader': selves,
  };
}

async function meshAndCells(shared: Coordinator): Promise<Subjects> {
  const [mesh, store] = [services(shared), memoryCellStore()];
  const control = cellControl(shared, { stores: { a: store }, hooks: { copy() {}, verify: () => true, delete() {} } });
  await control.init({ a: { addresses: ['127.0.0.1:1'] } }, { buckets: 1 });
  const registration = await mesh.register('web', { address: '127.0.0.1', port: 1, drainMs: 0 });
  return {
    'services:Mesh': mesh,
    'services:ServiceRegistration': registration,
    'services:ServiceWatch': await mesh.watch('web'),
    'services:Route': await mesh.route('web'),
    'services:RunningProxy': await mesh.proxy({ service: 'web', host: '127.0.0.1', port: 0 }),
    'services:Cell': cell(store),
    'services:CellControl': control,
    'services:TenantRouter': await cellRouter(shared, { tenant: () => 'acme' }),
  };
}

function stores(all: readonly Sharing[]): Subjects {
  const of = (...types: readonly ('register' | 'counter' | 'set' | 'map' | 'text' | 'expiring')[]): object[] =>
    all.flatMap((sharing) => types.map((type) => sharing.store(type, { type })));
  const every = of('register', 'counter', 'set', 'map', 'text', 'expiring');
  return {
    Sharing: all,
    SharedStore: every,
    WatchableStore: every,
    SharedRegister: of('register'),
    SharedCounter: of('counter'),
    SharedSet: of('set'),
    SharedMap: of('map'),
    SharedTexts: of('text'),
    SharedExpiring: of('expiring'),
    SharedPresence: all.map((sharing) => sharing.presence('room')),
    SharedChannel: all.map((sharing) => sharing.channel('news')),
  };
}

async function cluster(stack: AsyncDisposableStack, path: string, others: Sharing): Promise<Subjects> {
  const ports = { port: PORT, httpPort: PORT + 1, dataPort: PORT + 2, etcdPort: false } as const;
  const node = stack.use(
    await startNode({
      name: 'a',
      dataDir: path,
      ...ports,
      initialCluster: { a: `127.0.0.1:${PORT}` },
      logLevel: 'error',
    }),
  );
  const client = stack.use(await node.client());
  const [election, barrier] = [client.election('election'), client.doubleBarrier('double', 1)];
  return {
    ...stores([node as Sharing, others]),
    'client:Client': client,
    'client:ClusterAdministration': client.cluster,
    'client:Barrier': client.barrier('barrier'),
    'client:DoubleBarrier': barrier,
    'client:Participation': await barrier.enter(),
    'client:Election': election,
    'client:Leadership': await election.campaign('a'),
    'client:Holding': await client.lock('lock'),
    'client:Lease': await client.lease(60),
    'client:Semaphore': client.semaphore('semaphore', 1),
    'client:Sequence': client.sequence('sequence'),
    'client:Settings': await client.settings('settings', {}),
  };
}

export async function openSubjects(stack: AsyncDisposableStack): Promise<{ subjects: Subjects; tools: Tools }> {
  const { path } = stack.use(mkdtempDisposableSync(join(tmpdir(), 'quorate-matrix-')));
  const shared = stack.adopt(memory(QUIET), (each) => each.close({ timeoutMs: 100 }));
  const local = stack.use(sqlite(join(path, 'local.db'), QUIET));
  await local.prepare();
  const onRedis = redis({ call: async () => 1 }, { ...QUIET, eviction: 'accept' });
  const within: Tools['within'] = (use) => local.transaction((tx) => use(local.within(tx), local.outbox()));
  const subjects = {
    ...(await features(shared)),
    ...(await actors(shared)),
    ...(await meshAndCells(shared)),
    ...(await cluster(stack, join(path, 'node'), onRedis)),
    RedisCoordinator: onRedis,
    Within: await received((keep) => within(keep)),
    SchedulesWithin: await received((keep) => within((each) => keep(each.schedules(local.queue('jobs'))))),
  };
  return {
    subjects,
    tools: { shared, outbox: shared.outbox(), limit: shared.limit('limit', { perSecond: 1 }), within },
  };
}
