/** Tests the operator commands against a running single-node cluster. */
import { connect } from '@quorate/cluster/client';
import { quorate as onCluster } from '@quorate/engines/quorate';
import { createNodeEnv } from '@quorate/env/node';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ProcessCluster } from './process-cluster.ts';
import { type Ended, quorate } from './quorate-command.ts';

let cluster: ProcessCluster;

/** Runs a command that finds the cluster through `QUORATE_ENDPOINTS` alone. */
function on(args: readonly string[], input?: string): Promise<Ended> {
  const environment = { QUORATE_ENDPOINTS: cluster.endpoints.join(',') };
  return quorate(args, { environment, ...(input === undefined ? {} : { input }) });
}

beforeAll(async () => {
  cluster = await ProcessCluster.start(1, { quotaBytes: 1024 * 1024 });
});
afterAll(() => cluster[Symbol.asyncDispose]());

test('compact discards history up to the current revision, or keeps as much as --keep asks', async () => {
  for (const value of ['1', '2', '3']) await on(['put', 'compacted', value]);
  const { modRevision } = JSON.parse((await on(['get', 'compacted', '--json'])).out);
  expect(await on(['compact', '--keep', '1'])).toMatchObject({
    status: 0,
    out: expect.stringMatching(`^compacted up to revision ${modRevision - 1}; .* of 1.0MiB in use\n$`),
  });
  expect((await on(['get', 'compacted', '--revision', `${modRevision - 1}`])).out).toBe('compacted\t2\n');
  expect((await on(['compact'])).out).toContain(`compacted up to revision ${modRevision};`);
  expect(await on(['compact'])).toMatchObject({ status: 0, out: expect.stringContaining('nothing to compact') });
  expect(await on(['compact', '1'])).toMatchObject({ status: 1, err: expect.stringContaining('has been compacted') });
  expect(await on(['compact', '1', '--keep', '1'])).toMatchObject({ status: 2 });
});
test('alarm list shows alarms, and alarm disarm reports what it cleared', async () => {
  expect(await on(['alarm', 'list'])).toMatchObject({ status: 0, out: 'no alarm\n' });
  expect(await on(['alarm', 'disarm'])).toMatchObject({ status: 0, out: 'nothing disarmed: there was no alarm\n' });
  const large = 'x'.repeat(600 * 1024);
  for (const key of ['large/1', 'large/2']) await on(['put', key, '-'], large);
  expect(await on(['put', 'large/3', '-'], large)).toMatchObject({ status: 1 });
  expect((await on(['alarm', 'list'])).out).toMatch(/^no-space of (n1|the cluster)\n$/);
  expect(JSON.parse((await on(['alarm', 'list', '--json'])).out)).toMatchObject([{ alarm: 'no-space' }]);
  expect((await on(['alarm', 'disarm'])).out).toMatch(/^disarmed no-space of (n1|the cluster)\n.* of 1.0MiB in use\n$/);
  await on(['del', 'large/', '--prefix']);
  await expect.poll(async () => (await on(['alarm', 'list'])).out, { timeout: 20_000 }).toBe('no alarm\n');
  expect(await on(['put', 'large/2', '-'], large)).toMatchObject({ status: 0 });
  await on(['del', 'large/', '--prefix']);
});
test('defrag reports that it is unnecessary and explains how to free space', async () => {
  const { status, out } = await on(['defrag']);
  expect(out).toMatch(/^nothing to defragment: .*\n.* in use; to free space, .* quorate compact\n$/);
  expect(status).toBe(0);
});
test('a lease outlives lease grant, is renewed by keep-alive, and deletes its keys when revoked', async () => {
  const { out } = await on(['lease', 'grant', '600']);
  const id = out.trim();
  await on(['put', 'leased', 'yes', '--lease', id]);
  expect(await on(['lease', 'keep-alive', id, '--once'])).toMatchObject({ out: `lease ${id} renewed for 600 s\n` });
  const [lease] = (await on(['lease', 'list', '--json'])).out.split('\n').map((line) => JSON.parse(line || 'null'));
  expect(lease).toMatchObject({ id: Number(id), grantedSeconds: 600, keys: ['leased'] });
  expect(await on(['lease', 'revoke', id])).toMatchObject({ status: 0, out: `lease ${id} revoked; 1 keys deleted\n` });
  expect(await on(['get', 'leased'])).toMatchObject({ status: 1 });
  expect(await on(['lease', 'keep-alive', id])).toMatchObject({ status: 1, err: expect.stringContaining(id) });
});
test('lock --show lists the holder, the waiters and the command that forces a release', async () => {
  expect(await on(['lock', 'shown', '--show'])).toMatchObject({ status: 1, out: 'the lock is not held\n' });
  using env = createNodeEnv({ log: { level: 'error' } });
  const { endpoints } = cluster;
  await using holder = await connect({ env, endpoints });
  await using waiter = await connect({ env, endpoints });
  const lock = await holder.lock('shown');
  const next = waiter.lock('shown');
  while ((await holder.range({ prefix: 'shown/' })).count < 2);
  const { out } = await on(['lock', 'shown', '--show']);
  const row = `token \\d+\tlease (\\d+)\tshown/.*\n`;
  const [, lease] = new RegExp(`^held\t${row}waiting\t${row}`).exec(out)!;
  expect(out).toContain(`\nto force its release: quorate lease revoke ${lease}\n`);
  await on(['lease', 'revoke', lease!]);
  await next;
  if (!lock.signal.aborted) await new Promise((resolve) => lock.signal.addEventListener('abort', resolve));
});
test('lock and elect wait for the lock of an application, and --show names its holder', async () => {
  using env = createNodeEnv({ log: { level: 'error' } });
  await using client = await connect({ env, endpoints: cluster.endpoints });
  await using shared = onCluster(client, { prefix: 'shop' });
  const held = await shared.lock('report').acquire();
  const locking = on(['lock', 'report', '--prefix', 'shop', '--', 'sh', '-c', 'echo $QUORATE_TOKEN']);
  await expect.poll(() => shared.locks('report'), { timeout: 30_000 }).toMatchObject([{ waiting: 1 }]);
  const { out } = await on(['lock', 'report', '--prefix', 'shop', '--show']);
  expect(out).toMatch(new RegExp(`held\ttoken ${held.token}\tlease \\d+\tshop/lock/report/`));
  const [, token] = /waiting\ttoken (\d+)/.exec(out)!;
  await held.release();
  expect(await locking).toMatchObject({ status: 0, out: `${token}\n` });
  expect(await on(['lock', 'job/reserved', '--', 'true'])).toMatchObject({ status: 0 });

  const leader = await shared.lock('office').acquire();
  const electing = on(['elect', 'office', '--prefix', 'shop', '--ttl', '2']);
  await expect.poll(() => shared.locks('office'), { timeout: 30_000 }).toMatchObject([{ waiting: 1 }]);
  await leader.release();
  const { kvs } = await client.range({ prefix: 'shop/lock/office/' });
  await expect.poll(() => shared.locks('office'), { timeout: 30_000 }).toMatchObject([{ waiting: 0 }]);
  // The first renewal shows that the command has noticed its turn.
  await expect
    .poll(async () => (await on(['lock', 'office', '--prefix', 'shop', '--show'])).out, { timeout: 30_000 })
    .toContain('belongs to process');
  await client.delete({ prefix: 'office/' });
  expect(await electing).toMatchObject({ status: 1, out: `elected\ntoken ${kvs[0]!.createRevision}\n` });
});
test('an error is followed by a command that fixes it', async () => {
  const refused = await on(['member', 'add', 'n1', '127.0.0.1:1']);
  expect(refused).toMatchObject({ status: 1, err: expect.stringMatching(/\n {2}quorate member list .*member remove/) });
});
test('txn runs the matching branch, given as flags or on standard input', async () => {
  const claim = ['txn', '--if', 'version(office) = 0', '--then', 'put office "me, too"', '--else', 'get office'];
  expect(await on(claim)).toMatchObject({ status: 0, out: expect.stringMatching(/^then\trevision \d+\n$/) });
  const lost = { status: 1, out: expect.stringMatching(/^else\trevision \d+\noffice\tme, too\n$/) };
  expect(await on(claim)).toMatchObject(lost);
  const typed = 'value(office) = "me, too"\n\ndel office\nget office --prefix\n';
  expect(JSON.parse((await on(['txn', '--json'], typed)).out)).toMatchObject({
    succeeded: true,
    responses: [
      { kind: 'del', deleted: 1 },
      { kind: 'get', kvs: [] },
    ],
  });
  expect(await on(['txn'], 'office = 1')).toMatchObject({
    status: 2,
    err: expect.stringContaining('a comparison like'),
  });
  expect(await on(['txn', '--then', 'put a'])).toMatchObject({ status: 2 });
  expect(await on(['txn'], '')).toMatchObject({ status: 2 });
});
test('health checks each node and exits with 1 if one does not respond', async () => {
  const [endpoint] = cluster.endpoints;
  const well = { status: 0, out: expect.stringMatching(`^${endpoint}\tn1\thealthy, read in [\\d.]+ ms\n$`) };
  expect(await on(['health'])).toMatchObject(well);
  expect(await on(['health', '--cluster'])).toMatchObject(well);
  const both = await on(['health', '--json', '--timeout', '1', '--endpoints', `${endpoint},127.0.0.1:1`]);
  expect(JSON.parse(both.out)).toMatchObject([{ healthy: true }, { healthy: false, problems: [expect.any(String)] }]);
  expect(both.status).toBe(1);
});
test('member update changes only the given fields', async () => {
  const [id, , , , urls] = (await on(['member', 'list'])).out.trim().split('\t');
  expect(await on(['member', 'update', 'n1', '--name', 'first'])).toMatchObject({
    status: 0,
    out: `${id}\tfirst\t${cluster.endpoints[0]}\t${urls ?? ''}\n`,
  });
  expect(await on(['member', 'update', 'first', '--name', 'n1'])).toMatchObject({ status: 0 });
  expect(await on(['member', 'update', 'n1'])).toMatchObject({ status: 2, err: expect.stringContaining('nothing to') });
  expect(await on(['member', 'update', 'n1', 'here'])).toMatchObject({ status: 2 });
});
test('status shows the nodes of the cluster that --engine names', async () => {
  const { status, out } = await quorate(['status', '--engine', `quorate://${cluster.endpoints.join(',')}`]);
  expect({ status, out }).toMatchObject({ status: 0, out: expect.stringMatching(/^n1 .* leader /m) });
});
test('status uses QUORATE_ENDPOINTS unless HTTP addresses are given', async () => {
  const [node] = cluster.nodes;
  const row = (address: number): RegExp => new RegExp(`^n1 +127.0.0.1:${address} .* leader `, 'm');
  expect(await on(['status'])).toMatchObject({ status: 0, out: expect.stringMatching(row(node!.port)) });
  const http = ['status', '--endpoints', `127.0.0.1:${node!.httpPort}`];
  expect(await on(http)).toMatchObject({ status: 0, out: expect.stringMatching(row(node!.httpPort)) });
});
