/** The rows of actors, CRDT stores, the key-value store, the cluster's client and services. */
import { connect, get, put, remove } from '@quorate/cluster/client';
import { Kv, KvError, type KvStore } from '@quorate/cluster/kv';
import { listServices, services } from '@quorate/services';
import {
  cell,
  cellControl,
  cellRouter,
  memoryCellStore,
  mysqlCellStore,
  postgresCellStore,
} from '@quorate/services/cells';
import { actorAdmin, defineActor, inspectActors, startActors } from 'quorate/actors';
import { expect } from 'vitest';
import {
  type Check,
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
import { CONVERTS, taking } from './coordinator-rows.fixture.ts';
import { SMALL_HEAP } from './queue-rows.fixture.ts';

const echo = defineActor('echo', { state: () => 0, calls: { say: (_self, text: string) => text } });

const keyPromisesOnce: Check = {
  capability: 'actors',
  async run(trial) {
    const actors = await startActors(trial.instance().shared, { echo }, { group: trial.name, shards: 2, tls: false });
    const say = (text: string): Promise<string> => actors.echo('one', { key: 'order' }).say(text);
    expect([await say('ann'), await say('ann')]).toEqual(['ann', 'ann']);
    await expect(say('bob')).rejects.toMatchObject({ code: 'mismatch' });
  },
};

const OF_HANDLER: Row = {
  ...LOCAL,
  outcomes: "It takes effect with the handler's commit, whose outcome the caller gets.",
};
const COMMAND: Row = {
  ...LOCAL,
  outcomes: testedIn('packages/actors/src/admin/admin.test.ts', 'does not execute in time has an unknown outcome'),
};

const ACTORS: Rows = {
  'actors:defineActor': taking((options: object) => defineActor('a', { state: () => 0, calls: {}, ...options })),
  'actors:startActors': taking((options, { shared }) => startActors(shared, { echo }, options), {
    identity: keyPromisesOnce,
    declarations: [inContract('actor calls', 'conflicts'), inContract('actor calls', 'hotReload')],
    values: carriedBy('actors'),
    callbacks: [...wrapped('actor alarms'), inContract('actor calls', 'around'), inContract('actor calls', 'context')],
    outcomes: inContract('actor calls', 'outcomes'),
    memory: SMALL_HEAP,
  }),
  'actors:actorAdmin': taking((options, { shared }) => actorAdmin(shared, options)),
  'actors:inspectActors': taking((options, { shared }) => inspectActors(shared, options)),
  'actors:ActorsHandle.close': ENDS,
  ...each('actors:ActorAdmin', 'list get', READS),
  ...each('actors:ActorAdmin', 'delete deleteAll dropMessage', COMMAND),
  'actors:ActorReader.call': {
    ...OF_HANDLER,
    identity: keyPromisesOnce,
    values: carriedBy('actors'),
    memory: SMALL_HEAP,
  },
  ...each('actors:ActorSelf', 'alarm send', { ...OF_HANDLER, values: carriedBy('actors') }),
  'actors:ActorSelf.remove': OF_HANDLER,
  'actors:ActorSelf.cancelAlarm': {
    ...OF_HANDLER,
    arguments: { mayBeUndefined: { id: 'It then cancels only the alarm without an id.' } },
  },
};

const PASSED_ON = "It sends one request, and passes on that request's outcome.";
const CRDT: Row = {
  ...LOCAL,
  values: testedIn('tests/backends/codec.test.ts', 'stores, presence and channels on Redis are encoded or refused'),
  outcomes: PASSED_ON,
};
const OPENS = 'store presence channel';

const STORES: Rows = {
  ...each('Sharing', OPENS, LOCAL),
  ...each('RedisCoordinator', OPENS, LOCAL),
  'Sharing.session': { ...LOCAL, arguments: { mayBeUndefined: { token: 'A first request has no token yet.' } } },
  'RedisCoordinator.session': {
    ...LOCAL,
    arguments: { mayBeUndefined: { _token: 'A first request has no token yet.' } },
  },
  'RedisCoordinator.close': ENDS,
  ...each('SharedStore', 'get getMany scan keys', READS),
  'SharedStore.describe': LOCAL,
  'WatchableStore.changes': {
    ...LOCAL,
    memory: testedIn('packages/patterns/src/channels/feed.test.ts', 'the buffer is limited by bytes'),
  },
  ...each('SharedStore', 'delete deleteMany', CRDT),
  'SharedRegister.getAll': READS,
  ...each('SharedRegister', 'set setMany', CRDT),
  'SharedCounter.add': CRDT,
  'SharedSet.has': READS,
  ...each('SharedSet', 'add remove', CRDT),
  ...each('SharedMap', 'set remove', CRDT),
  ...each('SharedTexts', 'insert remove set merge', CRDT),
  'SharedTexts.save': READS,
  ...each('SharedExpiring', 'set setMany touch delete', CRDT),
  'SharedChannel.publish': CRDT,
  'SharedPresence.join': { ...CRDT, arguments: { mayBeUndefined: { data: 'A member may have no data.' } } },
  'SharedPresence.leave': CRDT,
  'SharedPresence.list': READS,
};

const KV: Row = { ...LOCAL, values: 'Key-value transactions are exempt, and store what Deno KV stores.' };
const KV_WRITE: Row = { ...KV, outcomes: PASSED_ON };
const BUFFERED: Row = { ...KV, outcomes: 'It takes effect with the commit.' };
/** Libraries for Deno KV pass their own options on to these calls, so only a near miss is refused. */
const asInDeno = (row: Row): Row => ({
  ...row,
  arguments: { instead: testedIn('packages/cluster/src/kv/kv.test.ts', 'the options of a library') },
});

/** The second page of a range fails after the first has been deleted. */
const interruptedDeletion: Check = {
  capability: 'kv',
  async run(trial) {
    const kv = trial.instance().shared.kv();
    await Promise.all(Array.from({ length: 600 }, (_, index) => kv.set([trial.name, index], 1)));
    let commits = 0;
    const commit: KvStore['commit'] = (...given) =>
      commits++ === 0
        ? kv.store.commit(...given)
        : Promise.reject(new KvError('unavailable', 'cut', { outcome: 'not-applied' }));
    const store = { commit, read: kv.store.read.bind(kv.store) } as KvStore;
    await expect(new Kv(store, trial.env).deleteRange({ prefix: [trial.name] })).rejects.toMatchObject({
      outcome: 'unknown',
    });
  },
};

const KV_ROWS: Rows = {
  ...each('kv:Kv', 'set delete', asInDeno(KV_WRITE)),
  'kv:Kv.watch': asInDeno(KV),
  'kv:Kv.deleteRange': {
    ...KV,
    arguments: { selects: true },
    outcomes: interruptedDeletion,
  },
  'kv:Kv.transaction': KV_WRITE,
  ...each('kv:Kv', 'atomic commitVersionstamp snapshot close', KV),
  ...each('kv:KvReader', 'get getMany list keys', asInDeno(KV)),
  'kv:KvReader.count': { ...KV, arguments: { selects: true } },
  'kv:KvTransaction.set': asInDeno(BUFFERED),
  ...each('kv:KvTransaction', 'delete sum min max deleteRange', BUFFERED),
  ...each('kv:KvAtomicOperation', 'check set delete sum min max mutate', asInDeno(BUFFERED)),
  'kv:KvAtomicOperation.commit': asInDeno(KV_WRITE),
};

const BYTES = 'It stores bytes as they are, and a client has no codec.';
const CLIENT_READ: Row = { ...READS, values: BYTES };
const CLIENT_WRITE: Row = {
  ...LOCAL,
  values: BYTES,
  outcomes: testedIn('packages/cluster/src/client/client.integration.test.ts', "outcome: 'unknown'"),
};
const ITERATES: Row = {
  ...LOCAL,
  arguments: { instead: 'It belongs to the protocol of iterators, or only the client calls it.' },
};

const CLIENT: Rows = {
  'client:connect': taking(
    (options: object, { shared }) =>
      connect({ env: shared.context.env as never, endpoints: '127.0.0.1:1', ...options }),
    {
      namespaces: testedIn(
        'packages/cluster/src/client/connection/foreign-cluster.test.ts',
        'connects only to the configured cluster id',
      ),
    },
  ),
  'client:put': taking((options) => put('k', 'v', options)),
  'client:get': taking((options) => get('k', options)),
  'client:remove': taking((options) => remove('k', options)),
  ...Object.fromEntries(
    'absent present createRevision modRevision value version toText'
      .split(' ')
      .map((name) => [`client:${name}`, CONVERTS]),
  ),
  ...each('client:Client', 'reached ready election semaphore barrier doubleBarrier sequence kv unique', LOCAL),
  ...each('client:Client', 'get range scan', CLIENT_READ),
  ...each('client:Client', 'put delete add txn compact lease lock tryLock', CLIENT_WRITE),
  'client:Client.watch': {
    ...LOCAL,
    values: BYTES,
    memory: 'Its option bufferedMax limits the events that wait for the reader.',
  },
  'client:Client.settings': {
    ...LOCAL,
    callbacks: 'It calls onChange through the function that guards the listeners of shared.settings().',
  },
  'client:Client.close': ENDS,
  ...each('client:ClusterAdministration', 'status health stopAdvice members leases leaseStatus snapshot backup', LOCAL),
  'client:ClusterAdministration.hash': {
    ...LOCAL,
    arguments: { mayBeUndefined: { revision: 'It then hashes the latest revision.' } },
  },
  'client:ClusterAdministration.showUsers': READS,
  ...each(
    'client:ClusterAdministration',
    'addMember promoteMember removeMember updateMember moveLeader alarm keepLeaseAlive revokeLease changeUsers',
    CLIENT_WRITE,
  ),
  ...each('client:Barrier', 'raise lower', CLIENT_WRITE),
  'client:Barrier.wait': LOCAL,
  'client:DoubleBarrier.enter': CLIENT_WRITE,
  'client:Participation.leave': ENDS,
  'client:Election.campaign': CLIENT_WRITE,
  ...each('client:Election', 'leader observe', CLIENT_READ),
  'client:Leadership.proclaim': CLIENT_WRITE,
  'client:Leadership.resign': ENDS,
  'client:Holding.assertHeld': LOCAL,
  'client:Holding.release': ENDS,
  'client:Lease.assertAlive': LOCAL,
  ...each('client:Lease', 'revoke abandon', ENDS),
  ...each('client:Semaphore', 'acquire tryAcquire', CLIENT_WRITE),
  ...each('client:Sequence', 'next append', CLIENT_WRITE),
  ...each('client:Sequence', 'current keyOf', CLIENT_READ),
  'client:Settings.set': CLIENT_WRITE,
  'client:Settings.close': ENDS,
  ...each('client:Watcher', 'request item requestProgress next return handleEvent close stop', ITERATES),
};

const MOVES: Row = { ...LOCAL, outcomes: 'Each step is recorded, and resume() finishes a move that was interrupted.' };
const FROM_CALLBACK: Row = {
  ...LOCAL,
  arguments: { instead: 'It passes its one argument on to a method that has a row.' },
};
const MYSQL = { query() {}, getConnection() {}, escapeId() {} } as never;
const POSTGRES = { query() {}, connect() {} } as never;

const SERVICES: Rows = {
  'services:services': taking((options, { shared }) => services(shared, options)),
  'services:listServices': taking((options, { shared }) => listServices(shared, options)),
  'services:cell': taking((options) => cell(memoryCellStore(), options), { callbacks: inContract('cells', 'context') }),
  'services:cellControl': taking((options, { shared }) => cellControl(shared, options)),
  'services:cellRouter': taking((options, { shared }) => cellRouter(shared, options)),
  'services:mysqlCellStore': taking((options) => mysqlCellStore(MYSQL, options)),
  'services:postgresCellStore': taking((options) => postgresCellStore(POSTGRES, options)),
  'services:memoryCellStore': CONVERTS,
  ...each('services:Mesh', 'list instances', READS),
  ...each('services:Mesh', 'agent route proxy metrics', LOCAL),
  'services:Mesh.register': { ...LOCAL, outcomes: 'A registration that its caller does not know of expires.' },
  'services:Mesh.watch': { ...LOCAL, callbacks: inContract('services', 'context') },
  'services:ServiceRegistration.update': {
    ...LOCAL,
    outcomes: 'It returns at once, and the change is written until it is stored.',
  },
  ...Object.fromEntries(
    ['Mesh.close', 'ServiceRegistration.deregister', 'ServiceWatch.close', 'TenantRouter.close'].map((id) => [
      `services:${id}`,
      ENDS,
    ]),
  ),
  ...each('services:Cell', 'of owns admitUpgrade metrics', LOCAL),
  'services:Cell.guard': {
    ...LOCAL,
    arguments: { mayBeUndefined: { tenant: 'It then uses the tenant of the request, or refuses.' } },
  },
  ...each('services:CellControl', 'status metrics locate', READS),
  ...each('services:CellControl', 'init add remove', { ...LOCAL, outcomes: PASSED_ON }),
  ...each('services:CellControl', 'move drain rebalance resume standby', MOVES),
  ...each('services:TenantRouter', 'locate listen metrics', LOCAL),
  ...each('services:Route', 'settle retry', LOCAL),
  'services:RunningProxy.close': ENDS,
  'services:CellRequest.guard': FROM_CALLBACK,
  ...each('services:HookContext', 'guard progress', FROM_CALLBACK),
  'services:MemoryCellStore.transaction': {
    ...LOCAL,
    arguments: { instead: 'It stands in for the transaction of a driver in tests.' },
  },
};

export const OTHER_ROWS: Rows = { ...ACTORS, ...STORES, ...KV_ROWS, ...CLIENT, ...SERVICES };
