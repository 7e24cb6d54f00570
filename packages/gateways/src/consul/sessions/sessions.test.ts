import { readFileSync } from 'node:fs';
import { toBytes } from '@quorate/cluster/client';
import type { WriteRequest } from '@quorate/cluster/core';
import { expect, test } from 'vitest';
import { SimulatedCluster } from '../cluster.fixture.ts';
import { LockContenders } from './contenders.fixture.ts';

async function start(size = 1) {
  const cluster = await SimulatedCluster.start(size);
  const ask = (line: string, body?: unknown, node = 'a') => cluster.ask(line, body, { node });
  const { core } = cluster.nodes.get('a')!;
  return {
    cluster,
    ask,
    create: async (body?: object): Promise<string> => JSON.parse((await ask('PUT session/create', body)).text).ID,
    acquire: async (id: string, node = 'a') => (await ask(`PUT kv/k?acquire=${id}`, 'v', node)).text,
    entry: async (key = 'k') => JSON.parse((await ask(`GET kv/${key}`)).text || '[]')[0],
    write: (request: WriteRequest) => cluster.world.settle(cluster.world.node('a').call(() => core.write(request))),
  };
}

test('a lock outlives the node that granted it, and is free after twice the TTL and the lock delay', async () => {
  const { cluster, ask, create, acquire } = await start(3);
  const [holder, other] = [await create({ TTL: '5s', LockDelay: '5s' }), await create()];
  await acquire(holder);
  cluster.world.node('a').kill();
  await cluster.run(4000);
  expect((await ask(`PUT session/renew/${holder}`, undefined, 'b')).status).toBe(200);
  const renewedAtMs = cluster.world.nowMs;
  const { index } = await ask('GET kv/k', undefined, 'c');
  const [released] = JSON.parse((await ask(`GET kv/k?index=${index}`, undefined, 'c')).text);
  expect([Math.round((cluster.world.nowMs - renewedAtMs) / 2000), released.Session]).toEqual([5, undefined]);
  await cluster.run(4000);
  expect(await acquire(other, 'b')).toBe('false');
  await cluster.run(2000);
  expect(await acquire(other, 'b')).toBe('true');
});

test('of concurrent contenders exactly one acquires a key, and a plain write keeps its lock', async () => {
  const { cluster, ask, create, entry } = await start(3);
  const ids = [await create(), await create(), await create()];
  const contend = cluster.names.map((node, at) => cluster.send(`PUT kv/k?acquire=${ids[at]}`, node, { node }));
  const results = (await cluster.world.settle(Promise.all(contend))).map(({ text }) => text);
  expect(results.toSorted()).toEqual(['false', 'false', 'true']);
  await ask('PUT kv/k', 'other');
  expect(await entry()).toMatchObject({ LockIndex: 1, Session: ids[results.indexOf('true')] });
});

test.each(['fail', 'deregister'])('agent/check/%s ends a session, which deletes its keys', async (action) => {
  const { cluster, ask, create, acquire, entry } = await start();
  await cluster.register({ Name: 'web', Check: { TTL: '1h', Status: 'passing' } });
  const body = { Behavior: 'delete', ServiceChecks: [{ ID: 'service:web' }] };
  expect(await acquire(await create(body))).toBe('true');
  await ask(`PUT agent/check/${action}/service:web`);
  await cluster.run(100);
  expect([(await ask('GET session/list')).text, await entry()]).toEqual(['[]', undefined]);
  expect((await ask('PUT session/create', body)).status).toBe(500);
});

test('a key that another protocol has deleted and written again is not locked, and outlives the session', async () => {
  const { ask, create, acquire, entry, write } = await start();
  const holder = await create({ Behavior: 'delete' });
  await acquire(holder);
  await write({ kind: 'delete-range', key: toBytes('consul/kv/k') });
  await ask('PUT kv/k', 'new');
  expect(await entry()).not.toHaveProperty('Session');
  await ask(`PUT session/destroy/${holder}`);
  expect([(await entry()).Value, await acquire(await create())]).toEqual([btoa('new'), 'true']);
});

test('invalid sessions are refused', async () => {
  const { ask } = await start();
  const bodies = [{ TTL: '1ms' }, { TTL: '25h' }, { Behavior: 'x' }, { LockDelay: -1 }, { Checks: [1] }, { Other: 1 }];
  for (const body of [...bodies, { Name: 'n'.repeat(513) }])
    expect((await ask('PUT session/create', body)).status, JSON.stringify(body)).toBe(400);
});

test('the stored sample of version 1 opens', async () => {
  const { ask, entry, write } = await start();
  const sample = JSON.parse(readFileSync(new URL('../testdata/sessions-v1.json', import.meta.url), 'utf8'));
  for (const [key, value] of Object.entries(sample))
    await write({
      kind: 'put',
      key: toBytes(key),
      value: toBytes(typeof value === 'string' ? value : JSON.stringify(value)),
    });
  const [{ ID, Name }] = JSON.parse((await ask('GET session/list')).text);
  expect([Name, await entry('leader')]).toMatchObject(['scheduler', { Session: ID, LockIndex: 4 }]);
  expect(JSON.parse((await ask('GET agent/checks')).text)).toMatchObject({ _node_maintenance: { Notes: 'reboot' } });
});

test('the simulation notices contenders that do not exclude each other', async () => {
  const { cluster } = await start();
  const violations: string[] = [];
  const contenders = new LockContenders(cluster, (what) => violations.push(what), String);
  for (let step = 0; step < 2; step++) {
    contenders.step();
    await cluster.run(500);
  }
  expect(violations).toContain('two sessions hold the key');
});
