import { expect, test } from 'vitest';
import { readResponse } from '../commands/responses.ts';
import { type App, SimCluster } from '../node/cluster.fixture.ts';
import type { CoreError } from '../protocol/errors.ts';
import { Operation } from '../protocol/operations.ts';
import { Requester } from './calls/requester.ts';
import { SESSION_WINDOW } from './calls/session.ts';
import { Client } from './client.ts';
import type { Dial } from './connection/server-link.ts';
import { toText } from './keys.ts';
import { get, remove } from './operations.ts';
import { resolveClientOptions } from './options.ts';

/** Makes the cluster evict every session except the caller's, as it does when there are too many. */
async function forgetSessions(app: App): Promise<void> {
  const endpoints = app.cluster.names.map((name) => `${name}:7410`);
  const requester = new Requester(resolveClientOptions({ env: app.env, endpoints }));
  for (let session = 1; session <= 40; session++) {
    await requester.ask('close', Operation.closeSession, readResponse, {}, (writer) => writer.uint(session));
  }
  await requester.close();
}

const scenario = (name: string, run: (app: App, client: Client) => Promise<void>): void => {
  test(name, async () => {
    const cluster = new SimCluster();
    await cluster.run(async (app) => run(app, await app.connect({ timeoutMs: 20_000 })));
  });
};

scenario('opens a new session after eviction, transparently to writes', async (app, client) => {
  await client.put('a', '1');
  await forgetSessions(app);
  await Promise.all(Array.from({ length: 10 }, (_, i) => client.put(`k${i}`, '')));
  expect((await client.range({ prefix: 'k' })).count).toBe(10);
});

scenario(
  'reports an unknown outcome for a write that may have been applied before its session was evicted',
  async (app, client) => {
    await client.put('a', '1');
    const { world, names } = app.cluster;
    // The request arrives, but the response is lost.
    const cut = world.net.cut(names.map((from) => ({ from, to: 'app' })));
    const outcome = client.put('a', '2').catch((error: unknown) => error);
    await app.sleep(100);
    const other = world.node('other');
    other.start(() => {});
    await other.call(async (env) => forgetSessions({ env, cluster: app.cluster } as App));
    cut[Symbol.dispose]();
    for (const name of names) world.net.resetConnections('app', name);
    expect(await outcome).toMatchObject({ code: 'session-expired', outcome: 'unknown' });
    expect((await client.get('a'))?.version).toBe(2);
  },
);

scenario('rejects pending calls with their known outcome on close', async (app, client) => {
  await client.put('a', '1');
  app.cluster.world.net.partition(['app'], app.cluster.names);
  const write = client.put('a', '2').catch((error: unknown) => error);
  const read = client.get('a').catch((error: unknown) => error);
  await client.close();
  expect(await write).toMatchObject({ code: 'stopped', outcome: 'unknown' });
  expect(await read).toMatchObject({ code: 'stopped', outcome: 'not-applied' });
  await expect(client.put('a', '3')).rejects.toMatchObject({ code: 'stopped', outcome: 'not-applied' });
  await client.close();
});

scenario('answers all reads when more are issued than a connection may have in flight', async (_app, client) => {
  await client.put('a', '1');
  const reads = await Promise.all(Array.from({ length: 40_000 }, () => client.get('a', { serializable: true })));
  expect(reads.every((kv) => kv?.version === 1)).toBe(true);
});

scenario('rejects calls immediately beyond the pending-call limit', async (app) => {
  const client = await app.connect({ inFlightMax: 10 });
  const calls = await Promise.allSettled(Array.from({ length: 15 }, () => client.get('a')));
  expect(calls.filter(({ status }) => status === 'fulfilled').length).toBe(10);
  const refused = calls.find(({ status }) => status === 'rejected') as PromiseRejectedResult;
  expect(refused.reason).toMatchObject({ code: 'too-many-requests', retryable: true, outcome: 'not-applied' });
});

scenario('rejects a request that cannot be encoded, without affecting others', async (_app, client) => {
  const around = [client.put('before', '1'), client.compact(-1.5), client.put('after', '1')];
  const [before, wrong, after] = await Promise.allSettled(around);
  expect(wrong).toMatchObject({ status: 'rejected', reason: { code: 'invalid-request', outcome: 'not-applied' } });
  expect([before?.status, after?.status]).toEqual(['fulfilled', 'fulfilled']);
  await expect(client.put('big', new Uint8Array(2_000_000))).rejects.toMatchObject({ code: 'request-too-large' });
  await expect(client.put('', 'x')).rejects.toMatchObject({ code: 'key-empty' });
});

scenario('honours the deadline and signal of each write that waits for a session', async (app) => {
  const { world, names } = app.cluster;
  const cut = world.net.partition(['app'], names);
  const endpoints = names.map((name) => `${name}:7410`);
  await using client = new Client({ env: app.env, endpoints, timeoutMs: 2000, inFlightMax: 3 });
  const controller = new AbortController();
  const failure = (write: Promise<unknown>): Promise<unknown> => write.catch((error: unknown) => error);
  const aborted = failure(client.put('a', '1', { signal: controller.signal }));
  const hasty = failure(client.put('a', '2', { timeoutMs: 100 }));
  const patient = client.put('a', '3', { timeoutMs: 20_000 });
  expect(await failure(client.put('a', '4'))).toMatchObject({ code: 'too-many-requests' });
  controller.abort();
  expect(await aborted).toMatchObject({ code: 'aborted', outcome: 'not-applied' });
  await app.sleep(150);
  const state = await Promise.race([hasty, app.sleep(0).then(() => 'pending')]);
  expect(state).toMatchObject({ code: 'timed-out', outcome: 'not-applied' });
  await app.sleep(6000);
  cut[Symbol.dispose]();
  await patient;
  expect((await client.get('a'))?.version).toBe(1);
});

scenario('sends queued writes in the new session after an eviction', async (app, client) => {
  await client.put('a', '1');
  const { world, names } = app.cluster;
  const cut = world.net.cut(names.map((from) => ({ from, to: 'app' })));
  const writes = Promise.allSettled(Array.from({ length: SESSION_WINDOW + 100 }, (_, i) => client.put(`k${i}`, '')));
  await app.sleep(200);
  const other = world.node('other');
  other.start(() => {});
  await other.call(async (env) => forgetSessions({ env, cluster: app.cluster } as App));
  cut[Symbol.dispose]();
  for (const name of names) world.net.resetConnections('app', name);
  const ended = await writes;
  expect(ended.slice(SESSION_WINDOW).filter(({ status }) => status === 'rejected')).toEqual([]);
  expect(ended[0]).toMatchObject({ reason: { code: 'session-expired', outcome: 'unknown' } });
});

scenario('accepts no calls and renews no leases while closing', async (app, client) => {
  const granted = client.lease(60);
  const closing = client.close();
  await expect(client.put('a', '1')).rejects.toMatchObject({ code: 'stopped', outcome: 'not-applied' });
  await expect(client.get('a')).rejects.toMatchObject({ code: 'stopped' });
  const again = client.close();
  await closing;
  await again;
  expect((await granted).alive).toBe(false);
  const other = await app.connect();
  expect(await other.get('a')).toBeUndefined();
});

scenario('renews leases even at the pending-call limit', async (app) => {
  const client = await app.connect({ inFlightMax: 4 });
  const lease = await client.lease(2);
  let busy = true;
  const worker = async (): Promise<void> => {
    while (busy) await client.get('a');
  };
  const workers = Promise.all([worker(), worker(), worker(), worker()]);
  await app.sleep(3000);
  busy = false;
  await workers;
  expect(lease.alive).toBe(true);
});

scenario('reports not-applied when every server rejected the write for lack of a leader', async (app, client) => {
  await client.put('a', '1');
  const { world, names } = app.cluster;
  for (const name of names.slice(1)) world.node(name).kill();
  await app.sleep(3000);
  const refused = client.put('a', '2', { timeoutMs: 3000 });
  await expect(refused).rejects.toMatchObject({ code: 'no-leader', outcome: 'not-applied' });
});

async function sizeOf(snapshot: AsyncIterable<Uint8Array>): Promise<number> {
  let sizeBytes = 0;
  for await (const chunk of snapshot) sizeBytes += chunk.length;
  return sizeBytes;
}

scenario('keeps a snapshot download on one server, and fails it when the connection closes', async (app, client) => {
  for (let i = 0; i < 20; i++) await client.put(`k${i}`, 'x'.repeat(100_000));
  const [first, lost] = [client.cluster.snapshot(), client.cluster.snapshot()];
  await Promise.all([first.next(), lost.next()]);
  const before = app.cluster.leader!;
  const heir = (await client.cluster.members()).find(({ name }) => name !== before)!;
  await client.cluster.moveLeader(heir.id);
  await client.put('k0', '');
  // Long enough for idle connections to close.
  await app.sleep(2000);
  expect(client.server?.host).not.toBe(before);
  expect(await sizeOf(client.cluster.snapshot())).toBeGreaterThan(1_900_000);
  expect(await sizeOf(first)).toBeGreaterThan(1_500_000);
  app.cluster.world.net.resetConnections('app', before);
  await app.sleep(10);
  await expect(lost.next()).rejects.toMatchObject({ code: 'unavailable', retryable: true });
});

scenario('frees the snapshot slot whenever a download is abandoned', async (app, client) => {
  for (let i = 0; i < 20; i++) await client.put(`k${i}`, 'x'.repeat(100_000));
  for (let i = 0; i < 40; i++) {
    const controller = new AbortController();
    const given = sizeOf(client.cluster.snapshot({ signal: controller.signal })).catch(() => {});
    await app.sleep(i / 10);
    controller.abort();
    await given;
    expect(await sizeOf(client.cluster.snapshot())).toBeGreaterThan(1_900_000);
  }
  const three = await Promise.allSettled([1, 2, 3].map(() => sizeOf(client.cluster.snapshot())));
  expect(three.map(({ status }) => status).sort()).toEqual(['fulfilled', 'fulfilled', 'rejected']);
  expect(three.find(({ status }) => status === 'rejected')).toMatchObject({ reason: { code: 'too-many-requests' } });
});

scenario('reports a response that is too large, and deletes nothing', async (_app, client) => {
  const fill = (): Promise<unknown> =>
    Promise.all(Array.from({ length: 18 }, (_, i) => client.put(`old/${i}`, new Uint8Array(1_000_000))));
  await fill();
  const tooLarge = { code: 'request-too-large', outcome: 'not-applied' };
  await expect(client.range({ prefix: 'old/' })).rejects.toMatchObject(tooLarge);
  await expect(client.delete({ prefix: 'old/' }, { previous: true })).rejects.toMatchObject(tooLarge);
  expect((await client.range({ prefix: 'old/' }, { countOnly: true })).count).toBe(18);
  const { prevKvs } = await client.delete({ from: 'old/1', to: 'old/2' }, { previous: true });
  expect(prevKvs.length).toBe(9);
  // A transaction finds out only after it has been applied.
  await fill();
  const removed = client.txn({ then: [remove({ prefix: 'old/' }, { previous: true })] });
  await expect(removed).rejects.toMatchObject({ code: 'request-too-large', outcome: 'applied' });
  expect((await client.range({ prefix: 'old/' }, { countOnly: true })).count).toBe(0);
});

scenario('reports that no leader was found in time, for every kind of call', async (app, client) => {
  const lease = await client.lease(60);
  const { world, names } = app.cluster;
  for (const name of names.slice(1)) world.node(name).kill();
  await app.sleep(3000);
  const calls = {
    put: client.put('a', '1', { timeoutMs: 700 }),
    get: client.get('a', { timeoutMs: 700 }),
    lease: client.lease(10, { timeoutMs: 700 }),
    leases: client.cluster.leases({ timeoutMs: 700 }),
    leaseStatus: client.cluster.leaseStatus(lease.id, { timeoutMs: 700 }),
    addMember: client.cluster.addMember({ name: 'x', peerAddress: 'x:1', clientUrls: [] }, { timeoutMs: 700 }),
    moveLeader: client.cluster.moveLeader(0, { timeoutMs: 700 }),
    snapshot: client.cluster.snapshot({ timeoutMs: 700 }).next(),
  };
  for (const [what, call] of Object.entries(calls)) {
    const code = await call.then(
      () => 'an answer',
      (error: CoreError) => error.code,
    );
    expect([what, code]).toEqual([what, 'no-leader']);
  }
  // A new client can still read the local state.
  const late = await app.connect({ endpoints: [`${names[0]}:7410`], timeoutMs: 2000 });
  expect(await late.get('a', { serializable: true })).toBeUndefined();
});

scenario('redials a server while the previous connection is still closing', async (app) => {
  const { names } = app.cluster;
  // Like a connection to an unresponsive peer: the close never completes.
  const dial: Dial = (to, handler) => {
    const connection = app.env.net.connect(to, handler);
    let closing = false;
    const write = (chunk: Uint8Array): void => {
      if (!closing) connection.write(chunk);
    };
    const close = (): void => {
      closing = true;
    };
    return new Proxy(connection, {
      get: (target, name) => {
        if (name === 'write') return write;
        if (name === 'close') return close;
        const value = Reflect.get(target, name, target);
        return typeof value === 'function' ? value.bind(target) : value;
      },
    });
  };
  const client = await app.connect({ dial });
  await client.put('a', '1');
  const members = await client.cluster.members();
  const idOf = (name: string): number => members.find((member) => member.name === name)!.id;
  const before = app.cluster.leader!;
  await client.cluster.moveLeader(idOf(names.find((name) => name !== before)!));
  await client.put('a', '2');
  await app.sleep(1200);
  await client.cluster.moveLeader(idOf(before));
  const askedAt = app.env.clock.monotonic();
  await client.put('a', '3');
  expect(app.env.clock.monotonic() - askedAt).toBeLessThan(500);
  expect(client.server?.host).toBe(before);
});

scenario('matches no keys for an empty range in reads, deletes, scans and transactions', async (_app, client) => {
  for (const key of ['\0', 'a', 'b']) await client.put(key, '1');
  const ranges = [
    { from: '', to: '\0' },
    { from: 'a', to: '\0' },
    { from: 'a', to: '' },
    { from: '', to: '' },
    { from: 'b', to: 'a' },
  ];
  for (const range of ranges) {
    expect((await client.range(range)).count).toBe(0);
    expect((await client.scan(range).next()).done).toBe(true);
    expect((await client.delete(range)).deleted).toBe(0);
    const { responses } = await client.txn({ then: [remove(range), get(range)] });
    expect(responses).toMatchObject([{ deleted: 0 }, { count: 0 }]);
    expect(() => client.watch(range)).toThrow(/the key range is empty/);
  }
  expect((await client.range({ prefix: '' })).count).toBe(3);
});

scenario('scans values that together exceed one response', async (_app, client) => {
  const value = new Uint8Array(1_000_000);
  for (let i = 10; i < 30; i++) await client.put(`large/${i}`, value);
  const keys: string[] = [];
  for await (const kv of client.scan({ prefix: 'large/' })) keys.push(toText(kv.key));
  expect(keys).toEqual(Array.from({ length: 20 }, (_, i) => `large/${i + 10}`));
});

scenario('rejects a call whose timeout is not a number', async (_app, client) => {
  await expect(client.get('a', { timeoutMs: Number.NaN })).rejects.toThrow(/^timeoutMs must be a number, not NaN/);
});
