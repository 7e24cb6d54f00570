/** Opens the data directories of a cluster, its snapshot, and those of processes without a core. */
import { Redis } from 'ioredis';
import { connect, startNode, toText } from 'quorate';
import { codeOf, plain, runPart, same } from '../support/checks.mjs';
import { quorate, startCluster } from '../support/servers.mjs';
import { BULKS, FAR, TEXT } from '../support/values.mjs';
import { stored, storesOf } from './stores.mjs';

/** Keys, history, a lease, users and roles. */
async function core(endpoints, facts, isRestored = false) {
  const client = await connect({ endpoints, user: 'root', password: 'root words' });
  const env = { QUORATE_ENDPOINTS: endpoints, QUORATE_USER: 'root', QUORATE_PASSWORD: 'root words' };
  const rowsOf = async (command) =>
    (await quorate(command.split(' '), { env }))
      .trim()
      .split('\n')
      .map((line) => line.split(/\s+/));
  const text = async (key, options) => toText((await client.get(key, options))?.value ?? new Uint8Array());
  const { kvs, revision } = await client.range({ prefix: 'k/' });
  if (isRestored) same('the revision has risen', revision > facts.revision, true);
  else same('revision', revision, facts.revision);
  same(
    'keys',
    Object.fromEntries(
      kvs.map((kv) => [toText(kv.key), [toText(kv.value), kv.version, kv.createRevision, kv.modRevision]]),
    ),
    Object.fromEntries(
      Array.from({ length: 49 }, (_, n) => [`k/${n}`, [`v${400 + n}`, 9, facts.first + n, facts.first + 400 + n]]),
    ),
  );
  same(
    'bytes',
    [...(await client.get(TEXT)).value],
    Array.from({ length: 256 }, (_, at) => at),
  );
  same('an old value', await text('k/7', { revision: facts.first + 120 }), 'v107');
  same('what was compacted', await codeOf(client.get('k/7', { revision: facts.first + 50 })), 'compacted');
  const history = [];
  for await (const { events } of client.watch(
    { from: 'k/', to: 'shop0' },
    { fromRevision: facts.first + 101, signal: AbortSignal.timeout(20_000) },
  )) {
    history.push(...events.map(({ type, kv }) => (type === 'put' ? toText(kv.value) : type)));
    if (history.at(-1) === 'delete') break;
  }
  same('history', history, [...Array.from({ length: 349 }, (_, n) => `v${101 + n}`), '2', '1', 'delete']);

  same('users and their roles', await rowsOf('user list'), [
    ['anna', 'shop'],
    ['root', 'root'],
  ]);
  const anna = await connect({ endpoints, user: 'anna', password: 'anna words' });
  same(
    'the permissions of anna',
    [await codeOf(anna.put('shop/c', '3')), await codeOf(anna.get('k/1'))],
    ['no error', 'permission-denied'],
  );
  await anna.close();

  same(
    'the lease',
    [await text('leased'), (await rowsOf('lease list')).find(([id]) => id === `${facts.lease}`)?.at(-1)],
    ['alive', 'leased'],
  );
  await rowsOf(`lease revoke ${facts.lease}`);
  same('its key after it is revoked', await text('leased'), '');
  await client.add('visits');
  same('a number and a sequence', [await text('visits'), await client.sequence('invoices').next()], ['43', 2]);
  same('settings', { ...(await client.settings('prices', { discount: 0 })).values }, { discount: 5 });
  same('a larger token', (await client.lock('report')).token > facts.token, true);
  await client.close();
}

async function cluster(directory, facts) {
  const dev = await startCluster(`${directory}/data`, 35400);
  try {
    await core(dev.endpoints, facts);
    for (const port of dev.ports(3)) {
      const client = new Redis({ port, host: '127.0.0.1', username: 'root', password: 'root words' });
      for (const round of ['early', 'late']) {
        const ask = (command, key, ...rest) => client[command](`${round}:${key}`, ...rest);
        same(
          `${round} keys of Redis at ${port}`,
          [
            await ask('get', 'text'),
            [...(await ask('getBuffer', 'bytes'))],
            await ask('get', 'number'),
            await ask('get', 'fraction'),
            await ask('getbit', 'bits', 9),
            { ...(await ask('hgetall', 'hash')) },
            (await ask('smembers', 'set')).sort(),
            (await ask('zrange', 'sorted', 0, -1, 'WITHSCORES')).flat().map(String),
            await ask('lrange', 'list', 0, -1),
            await ask('pexpiretime', 'ends'),
            await ask('exists', 'gone'),
          ],
          [
            TEXT,
            [0, 255, 128],
            '42',
            '1.5',
            1,
            { a: '3', b: 'x' },
            ['a', 'c'],
            ['a', '1.5', 'b', '3'],
            ['a', 'b', 'c'],
            FAR,
            0,
          ],
        );
      }
      same('large values of Redis', await client.mget(BULKS.map((_, n) => `bulk:${n}`)), BULKS);
      same('a key of Redis in the core', await client.get('consistent:owner'), 'ann');
      if (port === dev.ports(3)[2]) same('a further increment', await client.incr('late:number'), 43);
      client.disconnect();
    }
    const seeds = dev.ports(4).map((port) => `127.0.0.1:${port}`);
    const app = await startNode({
      core: false,
      cluster: 'quorate',
      port: 35450,
      seeds,
      dataDir: `${directory}/app`,
      logLevel: 'error',
    });
    same(
      'a store whose owners the core keeps',
      plain(await app.store('sessions', { replicas: 1 }).get('ann', { timeoutMs: 30_000 })),
      { cart: ['tea'] },
    );
    await app.stop();
  } finally {
    await dev.kill();
  }
}

async function snapshot(directory, facts) {
  const address = '127.0.0.1:35480';
  const dataDir = `${directory}/restored`;
  await quorate([
    'snapshot',
    'restore',
    `${directory}/copy.snapshot`,
    '--name',
    'r',
    '--data-dir',
    dataDir,
    '--initial-cluster',
    `r=${address}`,
  ]);
  const node = await startNode({ name: 'r', dataDir, port: 35480, initialCluster: { r: address }, logLevel: 'error' });
  await core(address, facts, true).finally(() => node.stop());
}

async function embedded(directory, facts) {
  async function expectStored(what, stores, isChanged) {
    for (const round of ['early', 'late']) await stored(`${round} values ${what}`, stores, round);
    same(`large values ${what}`, await Promise.all(BULKS.map((_, n) => stores.register.get(`bulk/${n}`))), BULKS);
    same(
      `keys ${what}`,
      [(await stores.register.keys()).length, (await stores.expiring.keys()).sort()],
      [BULKS.length + 2, ['early', 'late']],
    );
    if (!isChanged) return;
    await Promise.all([
      stores.counter.add('early', 1),
      stores.set.remove('early', 'tea'),
      stores.register.set('early', 'new'),
    ]);
    same(
      `changes ${what}`,
      plain([await stores.counter.get('early'), await stores.set.get('early'), await stores.register.getAll('early')]),
      [43, [TEXT], ['new']],
    );
  }
  const alone = await startNode({
    core: false,
    cluster: 'alone',
    port: 35460,
    seeds: [],
    dataDir: `${directory}/alone`,
    logLevel: 'error',
  });
  await expectStored('of one process', storesOf(alone), true);
  same(
    'a session',
    [...(await storesOf(alone).set.get('session', { session: alone.session(facts.session) }))],
    ['tea'],
  );
  await alone.stop();
  const ports = [35461, 35462, 35463];
  const three = await Promise.all(
    ports.map((port, at) =>
      startNode({
        core: false,
        cluster: 'three',
        port,
        seeds: ports.map((each) => `127.0.0.1:${each}`),
        dataDir: `${directory}/${'abc'[at]}`,
        logLevel: 'error',
      }),
    ),
  );
  const stores = three.map((node) => storesOf(node, { replicas: 3 }));
  await Promise.all(three.map((node) => node.ready({ members: 3 })));
  for (const [at, each] of stores.entries()) await expectStored(`with replicas, at process ${at + 1}`, each, at === 2);
  await Promise.all(three.map((node) => node.stop()));
}

await runPart({ cluster, snapshot, embedded });
