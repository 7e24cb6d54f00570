/**
 * The request sequences of programs that use etcd, modelled on their published source code. They are sent through the
 * JSON gateway, which is equivalent to gRPC and which some of the programs use themselves.
 */

/** The JSON gateway encodes keys and values in base64. */
export const b64 = (text: string): string => Buffer.from(text).toString('base64');

/** The fields of a response that the programs read. */
export interface Answer {
  readonly header: { readonly revision: string };
  readonly ID?: string;
  readonly token?: string;
  readonly kvs?: readonly { readonly mod_revision: string; readonly key: string }[];
}

export interface Server {
  ask(path: string, body: object): Promise<Answer>;
  /** Opens a watch and waits for the given number of events. */
  watch(request: object, events: number): Promise<void>;
}

type Program = (server: Server) => Promise<void>;

/** Returns the range of all keys that start with `prefix`. */
function under(prefix: string): { readonly key: string; readonly range_end: string } {
  const end = prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
  return { key: b64(prefix), range_end: b64(end) };
}

const key = (name: string): { readonly key: string } => ({ key: b64(name) });
const put = (name: string, value: string, more: object = {}): object => ({ ...key(name), value: b64(value), ...more });
const after = ({ header }: Answer): string => String(Number(header.revision) + 1);

/**
 * Kubernetes: conditional creates, updates and deletes, paginated lists, a watch from a list's revision, and
 * coordinated compaction.
 */
const kubernetes: Program = async ({ ask, watch }) => {
  const unchanged = (name: string, revision: string): object => ({
    ...key(name),
    target: 'MOD',
    mod_revision: revision,
  });
  const create = (name: string, value: string, more?: object): Promise<Answer> =>
    ask('kv/txn', { compare: [unchanged(name, '0')], success: [{ request_put: put(name, value, more) }] });
  const pods = under('/registry/pods/default/');
  const pod = '/registry/pods/default/web';
  await ask('kv/range', { ...pods, limit: '500' });
  const first = await create(pod, 'v1');
  await create(pod, 'again');
  const otherwise = { failure: [{ request_range: key(pod) }] };
  const update = (revision: string, value: string): Promise<Answer> =>
    ask('kv/txn', { compare: [unchanged(pod, revision)], success: [{ request_put: put(pod, value) }], ...otherwise });
  const second = await update(first.header.revision, 'v2');
  await update(first.header.revision, 'v3');
  for (const name of ['a', 'b', 'c']) await create(`/registry/pods/default/${name}`, name);
  const page = await ask('kv/range', { ...pods, limit: '2' });
  const next = Buffer.concat([Buffer.from(page.kvs!.at(-1)!.key, 'base64'), Buffer.of(0)]).toString('base64');
  await ask('kv/range', { key: next, range_end: pods.range_end, limit: '2', revision: page.header.revision });
  await ask('kv/range', { ...pods, count_only: true });
  const { ID } = await ask('lease/grant', { TTL: '3660', ID: '77' });
  await create('/registry/events/default/started', 'event', { lease: ID });
  const remove = (revision: string): Promise<Answer> =>
    ask('kv/txn', { compare: [unchanged(pod, revision)], success: [{ request_delete_range: key(pod) }], ...otherwise });
  await remove(first.header.revision);
  await remove(second.header.revision);
  await watch({ ...pods, start_revision: after(first), prev_kv: true, progress_notify: true }, 5);
  const compactor = (version: string, revision: string): Promise<Answer> =>
    ask('kv/txn', {
      compare: [{ ...key('compact_rev_key'), target: 'VERSION', version }],
      success: [{ request_put: put('compact_rev_key', revision) }],
      failure: [{ request_range: key('compact_rev_key') }],
    });
  await compactor('0', '0');
  await compactor('0', '0');
  await compactor('1', second.header.revision);
  await ask('kv/compaction', { revision: second.header.revision });
  await ask('kv/range', { ...pods, limit: '2', revision: first.header.revision });
  await watch({ ...pods, start_revision: first.header.revision }, 1);
};

/**
 * APISIX: reads all routes at startup and then watches them. Its admin API writes routes and reads back the previous
 * value.
 */
const apisix: Program = async ({ ask, watch }) => {
  const routes = under('/apisix/routes/');
  const route = '/apisix/routes/1';
  await ask('kv/put', put('/apisix/routes/', '"init_dir"'));
  const loaded = await ask('kv/range', { ...routes });
  await ask('kv/put', put(route, '{"uri":"/a"}', { prev_kv: true }));
  await ask('kv/put', put(route, '{"uri":"/b"}', { prev_kv: true }));
  await ask('kv/txn', {
    compare: [{ ...key(route), target: 'MOD', result: 'EQUAL', mod_revision: after(loaded) }],
    success: [{ requestPut: put(route, '{}') }],
  });
  await ask('kv/deleterange', { ...key(route), prev_kv: true });
  await watch({ ...routes, start_revision: after(loaded), prev_kv: true }, 3);
  const { ID } = await ask('lease/grant', { TTL: 60, ID: 78 });
  await ask('kv/put', put('/apisix/data_plane/server_info/a', '{}', { lease: ID }));
  await ask('lease/keepalive', { ID });
};

/**
 * Vault: stores entries by path, and elects the active server with a lock. The holder writes its identity to the lock's
 * key.
 */
const vault: Program = async ({ ask, watch }) => {
  await ask('cluster/member/list', {});
  await ask('kv/put', put('/vault/core/keyring', 'sealed'));
  await ask('kv/range', key('/vault/core/keyring'));
  await ask('kv/range', { ...under('/vault/core/'), keys_only: true });
  const lock = under('/vault/core/lock/');
  const contend = async (lease: string): Promise<Answer> => {
    await ask('lease/grant', { TTL: '15', ID: lease });
    const name = `/vault/core/lock/${Number(lease).toString(16)}`;
    const oldest = { ...lock, sort_order: 'ASCEND', sort_target: 'CREATE', limit: '1' };
    return await ask('kv/txn', {
      compare: [{ ...key(name), target: 'CREATE', create_revision: '0' }],
      success: [{ request_put: put(name, '', { lease }) }, { request_range: oldest }],
      failure: [{ request_range: key(name) }, { request_range: oldest }],
    });
  };
  const held = await contend('4096');
  const waiting = await contend('4097');
  await contend('4097');
  await ask('kv/put', put('/vault/core/lock/1000', 'node-a', { lease: '4096' }));
  await ask('kv/range', {
    ...lock,
    sort_order: 'DESCEND',
    sort_target: 'CREATE',
    max_create_revision: held.header.revision,
  });
  await ask('kv/range', { ...lock, sort_order: 'ASCEND', sort_target: 'CREATE' });
  await ask('lease/revoke', { ID: '4096' });
  await watch({ ...key('/vault/core/lock/1000'), start_revision: waiting.header.revision }, 2);
  await ask('kv/deleterange', key('/vault/core/keyring'));
};

/** CoreDNS: reads a name's records from the keys below its path, or from the path itself. */
const coredns: Program = async ({ ask }) => {
  await ask('kv/put', put('/skydns/local/skydns/x1', '{"host":"10.0.0.1","ttl":60}'));
  await ask('kv/put', put('/skydns/local/skydns/x2', '{"host":"10.0.0.2","ttl":60}'));
  await ask('kv/range', under('/skydns/local/skydns/'));
  await ask('kv/range', under('/skydns/local/skydns/x1/'));
  await ask('kv/range', key('/skydns/local/skydns/x1'));
  await ask('kv/range', key('/skydns/local/skydns/none'));
};

/** confd: reads the keys of a template in read-only transactions, all at one revision. */
const confd: Program = async ({ ask, watch }) => {
  await ask('kv/put', put('/app/database/url', 'db.example'));
  await ask('kv/put', put('/app/database/user', 'rob'));
  const read = (revision: string): Promise<Answer> =>
    ask('kv/txn', {
      success: ['/app/database', '/app/none'].map((name) => ({
        request_range: { ...under(name), sort_order: 'DESCEND', sort_target: 'KEY', revision },
      })),
    });
  const seen = await read('0');
  await ask('kv/put', put('/app/database/url', 'db2.example'));
  await read(seen.header.revision);
  await watch({ ...under('/app/'), start_revision: after(seen) }, 1);
};

/** jetcd, the Java client: the key, lease, lock and election calls of its examples. */
const jetcd: Program = async ({ ask }) => {
  await ask('kv/put', put('test_key', 'test_value'));
  await ask('kv/range', { ...key('test_key'), serializable: true });
  await ask('kv/range', {
    key: b64('\0'),
    range_end: b64('\0'),
    sort_order: 'DESCEND',
    sort_target: 'KEY',
    limit: '2',
  });
  await ask('kv/txn', {
    compare: [{ ...key('test_key'), result: 'GREATER', target: 'VALUE', value: b64('a') }],
    success: [{ request_put: put('test_key', 'x', { prev_kv: true }) }, { request_range: key('test_key') }],
  });
  await ask('lease/grant', { TTL: '30', ID: '79' });
  await ask('lock/lock', { name: b64('job'), lease: '79' });
  await ask('lock/unlock', { key: b64('job/4f') });
  await ask('election/campaign', { name: b64('crown'), lease: '79', value: b64('ada') });
  await ask('election/leader', { name: b64('crown') });
  await ask('kv/lease/revoke', { ID: '79' });
  await ask('election/leader', { name: b64('crown') });
};

export const programs: Readonly<Record<string, Program>> = {
  'Kubernetes’ API server': kubernetes,
  APISIX: apisix,
  'Vault’s storage': vault,
  CoreDNS: coredns,
  confd,
  jetcd,
};
