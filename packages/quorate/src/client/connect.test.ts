import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { CoreError } from '@quorate/cluster/client';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { startNode } from '../node/start.ts';
import { connect, withAdvice } from './connect.ts';

const dataDir = mkdtempSync(`${tmpdir()}/quorate-connect-`);
afterAll(() => rmSync(dataDir, { recursive: true }));
afterEach(() => void vi.unstubAllEnvs());

test('accepts an address, a list of addresses or an options object', async () => {
  const settings = { name: 'a', dataDir, port: 0, initialCluster: { a: '127.0.0.1:1' }, logLevel: 'error' } as const;
  await using node = await startNode(settings);
  await using own = await node.client();
  const { port } = own.server!;
  const at = `127.0.0.1:${port}`;
  for (const to of [
    at,
    ` ${at} , ${at},`,
    [at],
    [{ host: '127.0.0.1', port }],
    { endpoints: at },
    { endpoints: [at] },
  ]) {
    await using client = await connect(to);
    expect(client.clusterId).toBe(node.status.clusterId);
  }
  await using client = await connect(at, { timeoutMs: 1000 });
  await client.put('a', '1');
  vi.stubEnv('QUORATE_ENDPOINTS', at);
  await using found = await connect();
  expect((await found.get('a'))?.version).toBe(1);
});

test('rejects an unknown option and suggests the closest one', async () => {
  const refused = (options: object) => expect(connect(options as never)).rejects;
  await refused({ endpoint: 'a:1' }).toThrow(/^unknown "endpoint" \(did you mean "endpoints"\?\); valid names are/);
  await refused({ endpoints: ['a:1'], timeoutMS: 5 }).toThrow(/"timeoutMS" \(did you mean "timeoutMs"\?\)/);
  await refused({}).toThrow(/endpoints must be/);
  await refused('here' as never).toThrow(/"here" is not an address: host:port expected/);
});

test('adds a hint about quorate dev to a timeout, and to no other error', () => {
  const details = { retryable: true, outcome: 'not-applied', cause: 'refused' } as const;
  const nobody = new CoreError('timed-out', 'open a session: no answer within 5000 ms', details);
  expect(withAdvice(nobody)).toMatchObject({
    ...details,
    code: 'timed-out',
    message: expect.stringMatching(
      /^open a session: no answer within 5000 ms\. Start a local cluster with npx quorate dev/,
    ),
  });
  const other = new CoreError('wrong-cluster', 'another cluster');
  expect(withAdvice(other)).toBe(other);
});
