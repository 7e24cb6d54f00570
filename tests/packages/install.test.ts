import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePorts } from '../free-ports.ts';

const repository = fileURLToPath(new URL('../../', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'quorate-install-'));
const project = join(folder, 'project');

/** What it prints; when it fails, that is in the error: compilers complain on standard output. */
function run(command: string, ...words: string[]): string {
  const { status, stdout, stderr } = spawnSync(command, words, { cwd: project, encoding: 'utf8' });
  if (status !== 0) throw new Error(`${command} ended with ${status}:\n${stdout}${stderr}`);
  return stdout;
}

/** One tarball holds everything that it needs, so that no registry is asked. */
beforeAll(() => {
  mkdirSync(project);
  execFileSync(process.execPath, ['tools/join-files.js'], { cwd: repository });
  const packed = ['pack', '--silent', '--ignore-scripts', '--pack-destination', folder];
  const name = execFileSync('npm', packed, { cwd: repository, encoding: 'utf8' }).trim();
  writeFileSync(join(project, 'package.json'), '{ "private": true }');
  run('npm', 'install', '--silent', '--offline', '--ignore-scripts', join(folder, name));
}, 600_000);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test('the package installs alone, and its parts are found by name', () => {
  const program = `
    import { connect, startNode } from 'quorate';
    import { createNodeEnv } from 'quorate/env/node';
    import { Raft } from 'quorate/patterns/consensus/raft';
    import { BloomFilter } from 'quorate/patterns/sketches';
    import { checkHistory } from 'quorate/sim/check';
    console.log([connect, startNode, createNodeEnv, Raft, BloomFilter, checkHistory].map((it) => typeof it).join());`;
  writeFileSync(join(project, 'main.mjs'), program);
  expect(run(process.execPath, 'main.mjs').trim()).toBe(Array(6).fill('function').join());
});

/** Prints which files are loaded. */
const LOG = `import { writeSync } from 'node:fs';
export function load(url, context, next) { writeSync(1, url + '\\n'); return next(url, context); }`;

test('importing retry loads two files', () => {
  const register = `import { register } from 'node:module';
    register('data:text/javascript,' + ${JSON.stringify(encodeURIComponent(LOG))});`;
  writeFileSync(join(project, 'log.mjs'), register);
  writeFileSync(join(project, 'retry.mjs'), "import { retry } from 'quorate'; await retry(() => 1);");
  const loaded = run(process.execPath, '--import', './log.mjs', 'retry.mjs').trim().split('\n');
  const ours = loaded.flatMap((url) => url.split('/node_modules/quorate/')[1] ?? []);
  expect(ours).toEqual(['dist/index.js', 'dist/parts/front.js']);
});

test('each of its parts offers the same, joined into few files or in files of their own', () => {
  const { exports } = JSON.parse(readFileSync(join(project, 'node_modules/quorate/package.json'), 'utf8')) as {
    exports: Record<string, { default: string }>;
  };
  // These need a package that the application brings.
  const ofOthers = ['engines/metrics', 'engines/opentelemetry', 'adapters/express-session', 'adapters/socket.io'];
  const joined = readdirSync(join(project, 'node_modules/quorate/dist'), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.js') && !path.startsWith('parts/'))
    .map((path) => path.slice(0, -'.js'.length))
    .filter((name) => !ofOthers.includes(name));
  const names = joined.map((name) => (name === 'index' ? 'quorate' : `quorate/${name}`)).sort();
  expect(names.length).toBeGreaterThan(Object.keys(exports).length);
  const program = `
    const offered = {};
    for (const name of ${JSON.stringify(names)}) offered[name] = Object.keys(await import(name));
    console.log(JSON.stringify(offered));`;
  writeFileSync(join(project, 'names.mjs'), program);
  const separate = run(process.execPath, '--conditions=module', 'names.mjs');
  expect(JSON.parse(run(process.execPath, 'names.mjs'))).toEqual(JSON.parse(separate));
});

test('a class is the same one, whichever part it is imported from', () => {
  const program = `
    import { CoreError, ResilienceError, retry } from 'quorate';
    import { CoreError as Client } from 'quorate/cluster/client';
    import { ResilienceError as Pattern } from 'quorate/patterns/resilience';
    import { retry as ready } from 'quorate/ready/calls';
    console.log(CoreError === Client, ResilienceError === Pattern, retry === ready);`;
  writeFileSync(join(project, 'same.mjs'), program);
  expect(run(process.execPath, 'same.mjs').trim()).toBe('true true true');
});

test('what is loaded only when it is used comes with it', () => {
  const program = `
    import { memory } from 'quorate/engines/memory';
    const job = await memory().job('report', { cron: '0 3 * * *', timeZone: 'Europe/Berlin' }, () => {});
    await job.stop();
    console.log(job.name);`;
  writeFileSync(join(project, 'job.mjs'), program);
  expect(run(process.execPath, 'job.mjs').trim()).toBe('report');
});

test('the page of the lab comes with it, and what it was made of does not', () => {
  const program = `
    import { readdirSync } from 'node:fs';
    import { SITE } from 'quorate/lab';
    const files = ['index.html', 'index.js', 'live.html', 'live.js', 'style.css', 'worker.js', 'licenses.txt'];
    console.log(files.every((name) => readdirSync(SITE).includes(name)), readdirSync(new URL('..', SITE)).includes('page'));`;
  writeFileSync(join(project, 'lab.mjs'), program);
  expect(run(process.execPath, 'lab.mjs').trim()).toBe('true false');
});

test('its command runs', () => {
  const { version } = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8')) as { version: string };
  expect(run('npx', '--no-install', 'quorate', '--version').trim()).toBe(version);
});

const compiler = join(repository, 'node_modules/.bin/tsc');
const checks = ['--noEmit', '--strict', '--skipLibCheck', 'false', '--module', 'nodenext', '--target', 'es2022'];

test('its types ask for no library of browsers, and hold when they are checked themselves', () => {
  const subpaths = ['env', 'env/node', 'patterns/resilience', 'patterns/crdt', 'sim/check', 'cluster/client'];
  const lines = ['', ...subpaths.map((name) => `/${name}`)].map((name) => `export type {} from 'quorate${name}';`);
  writeFileSync(join(project, 'main.mts'), lines.join('\n'));
  const types = ['--types', 'node', '--typeRoots', join(repository, 'node_modules/@types')];
  expect(run(compiler, ...checks, '--lib', 'esnext', ...types, '--ignoreConfig', 'main.mts')).toBe('');
});

test('what needs no Node.js has types that ask for nothing but the language', () => {
  for (const name of ['patterns/resilience', 'patterns/sketches', 'ready', 'env']) {
    writeFileSync(join(project, 'alone.mts'), `export type {} from 'quorate/${name}';`);
    expect(run(compiler, ...checks, '--lib', 'es2022', '--types', '', '--ignoreConfig', 'alone.mts')).toBe('');
  }
});

test('it makes certificates without anything else, and speaks TLS with them', async () => {
  const [port, etcdPort] = (await freePorts(2)) as [number, number];
  const quorate = join(project, 'node_modules/quorate/packages/quorate/bin/quorate.js');
  expect(run(process.execPath, quorate, 'certs', 'a=127.0.0.1')).toMatch(/^certs\/a +node a at 127\.0\.0\.1, until/);
  const program = `
    import { connect, startNode } from 'quorate';
    const settings = { name: 'a', dataDir: 'data', port: ${port}, etcdPort: ${etcdPort}, logLevel: 'error' };
    const node = await startNode({ ...settings, tls: 'certs/a', initialCluster: { a: '127.0.0.1:${port}' } });
    const client = await connect('127.0.0.1:${port}', { tls: 'certs/client' });
    await client.put('a', 'b');
    const stranger = await connect('127.0.0.1:${port}', { tls: { ca: 'certs/ca.crt' } }).catch((error) => error);
    const plain = await fetch('http://127.0.0.1:${etcdPort}/version');
    console.log((await client.get('a')).version, stranger.code, plain.status);
    await client.close();
    await node.stop();`;
  writeFileSync(join(project, 'secure.mjs'), program);
  expect(run(process.execPath, 'secure.mjs').trim()).toBe('1 not-trusted 403');
});
