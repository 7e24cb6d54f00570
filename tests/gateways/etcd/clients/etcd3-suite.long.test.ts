/** Runs the published test suite of the npm package etcd3, unchanged, against Quorate nodes instead of etcd. */

import { execFile } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { COMMAND } from '../../../../tools/test/command.ts';
import { sharedData } from '../../../../tools/test/shared-data.ts';
import { QuorateEtcd } from '../quorate-etcd.fixture.ts';

const { path: archive, isPresent } = sharedData('etcd3-suite.tar.xz');

const run = promisify(execFile);
const MINUTE_MS = 60_000;
/** Retries, because the suite's two-second leases can expire on a busy machine. */
const SUITE_OPTIONS = { timeout: 20 * MINUTE_MS, retry: 2 };
/** Development dependencies for linting, formatting and documentation, which the tests do not need. */
const NOT_FOR_TESTS =
  'typedoc typedoc-plugin-no-inherit eslint eslint-plugin-header @typescript-eslint/eslint-plugin @typescript-eslint/parser nyc prettier concurrently ts-node';

/** grpc-js passes an IP address as the server name of TLS, which Node.js refuses. */
const WITHOUT_IP_SERVER_NAME = `
  const http2 = require('node:http2');
  const { connect } = http2;
  http2.connect = (authority, options) => connect(authority, { ...options, servername: 'localhost' });`;

interface Report {
  readonly stats: { readonly passes: number; readonly pending: number };
  readonly failures: readonly { readonly fullTitle: string; readonly err: { readonly message?: string } }[];
}

describe.skipIf(!isPresent)('the tests of the npm package etcd3', () => {
  let suite: string;
  let tls: { ca: string; cert: string; key: string };
  beforeAll(async () => {
    suite = mkdtempSync(join(tmpdir(), 'quorate-etcd3-'));
    await run('tar', ['-xf', archive, '-C', suite]);
    // The suite's own version of Mocha does not start on Node.js 26.
    await run('npm', ['pkg', 'set', 'devDependencies.mocha=latest'], { cwd: suite });
    writeFileSync(join(suite, 'server-name.cjs'), WITHOUT_IP_SERVER_NAME);
    await run('npm', ['uninstall', '--ignore-scripts', '--no-audit', '--no-fund', ...NOT_FOR_TESTS.split(' ')], {
      cwd: suite,
      env: { ...process.env, NODE_EXTRA_CA_CERTS: process.env['AUTHORITIES_FOR_NPM'] },
    });
    await run('npx', ['tsc'], { cwd: suite });
    tls = await certificates(suite);
  }, 15 * MINUTE_MS);
  afterAll(() => rmSync(suite, { recursive: true, force: true }));

  test.concurrent.each([1, 3])('pass on a %i-node Quorate cluster as they do on etcd', SUITE_OPTIONS, async (nodes) => {
    const cluster = await QuorateEtcd.start({ nodes, tls });
    try {
      // Use a follower, if there is one.
      const url = new URL(cluster.urls[((await cluster.leader()) + 1) % nodes]!);
      const report = await mocha(suite, `report-${nodes}.json`, url.host);
      expect(report.failures.map(({ fullTitle, err }) => `${fullTitle}: ${err.message}`)).toEqual([]);
      expect(report.stats).toMatchObject({ passes: 155, pending: 2 });
    } finally {
      await cluster.stop();
    }
  });
});

/** Provides TLS certificates at the paths where the suite expects them. */
async function certificates(suite: string): Promise<{ ca: string; cert: string; key: string }> {
  const made = join(suite, 'made');
  await run(process.execPath, [COMMAND, 'certs', '--directory', made, 'n=localhost,127.0.0.1']);
  const folder = join(suite, 'src/test/certs');
  const place = (from: string, to: string): string => {
    copyFileSync(join(made, 'n', from), join(folder, to));
    return join(folder, to);
  };
  for (const each of ['certs', 'private']) mkdirSync(join(folder, each), { recursive: true });
  return {
    ca: place('ca.crt', 'certs/ca.crt'),
    cert: place('tls.crt', 'certs/etcd0.localhost.crt'),
    key: place('tls.key', 'private/etcd0.localhost.key'),
  };
}

async function mocha(suite: string, report: string, address: string): Promise<Report> {
  const options = ['--require', './server-name.cjs', '--reporter', 'json', '--reporter-option', `output=${report}`];
  // Some of the tests sleep for 100 ms and assume that other work has finished by then.
  options.push('--retries', '3', '--timeout', String(MINUTE_MS / 2));
  const env = { ...process.env, ETCD_VERSION: '3.4.23', ETCD_ADDR: address };
  // Mocha exits with the number of failures. They are read from the report instead.
  await run('npx', ['mocha', ...options], { cwd: suite, env }).catch(() => {});
  return JSON.parse(readFileSync(join(suite, report), 'utf8')) as Report;
}
