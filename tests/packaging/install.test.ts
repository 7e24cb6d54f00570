import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { bundle } from '../../tools/build/browser-bundle.js';
import { subpaths } from '../../tools/build/entries.js';
import { runInBrowserRealm, WEB_GLOBALS } from '../../tools/test/browser-realm.js';
import { freePorts } from '../free-ports.ts';
import { REPOSITORY, tarball, temporaryProjects } from './project.fixture.ts';

const createProject = temporaryProjects();
const project = createProject('app');
const installed = (file: string): string => readFileSync(project.path(`node_modules/quorate/${file}`), 'utf8');
const quorate = (...args: string[]): Promise<string> => project.run(project.path('node_modules/.bin/quorate'), args);

const ENTRY_POINTS = ['quorate', ...Object.keys(subpaths()).map((name) => `quorate/${name}`)];
/** Makes `require` load the CommonJS files, as Jest's module loader does. */
const COMMONJS = '--no-experimental-require-module';

/** The files in `node_modules` after the installation. */
let files: string[];

beforeAll(async () => {
  await project.npmInstall(await tarball(project));
  files = readdirSync(project.path('node_modules'), { recursive: true, encoding: 'utf8' }).filter((file) =>
    statSync(project.path(`node_modules/${file}`)).isFile(),
  );
  project.linkPeers();
}, 600_000);

describe('the installation', () => {
  test('runs the README’s example', () => project.expectReadmeExample());

  test('consists of the package and its libraries', () => {
    const names = readdirSync(project.path('node_modules')).filter((name) => !name.startsWith('.'));
    expect(names).toEqual([
      '@leichtgewicht',
      'bcryptjs',
      'commander',
      'croner',
      'dns-packet',
      'jsonc-parser',
      'quorate',
    ]);
    expect(installed('package.json')).not.toContain('@quorate/');
  });

  test('has less than 1,200 files and 21 MB, with its dependencies', () => {
    expect(files.length).toBeLessThan(1200);
    const bytes = files.reduce((sum, file) => sum + statSync(project.path(`node_modules/${file}`)).size, 0);
    expect(bytes).toBeLessThan(21_000_000);
  });

  test('includes the licence', () => expect(installed('LICENSE')).toContain('Apache License'));

  test('exports its manifest', async () => {
    expect(await project.node('manifest.cjs', "console.log(require('quorate/package.json').name)")).toBe('quorate');
  });
});

describe('on Node.js', () => {
  /** Prints the names and types of each entry point's exports. */
  const listExports = (load: string, names: readonly string[] = ENTRY_POINTS): string => `
    (async () => {
      const all = {};
      for (const name of ${JSON.stringify(names)})
        all[name] = Object.entries(await ${load}(name)).map(([key, value]) => key + ': ' + typeof value).sort();
      console.log(JSON.stringify(all));
    })();`;

  test('every entry point has the exports of the checkout, as an ES module and as CommonJS', async () => {
    const checkout = createProject('checkout');
    checkout.write('node_modules/.keep', '');
    symlinkSync(join(REPOSITORY, 'packages/quorate'), checkout.path('node_modules/quorate'));
    const expected = JSON.parse(await checkout.node('exports.mjs', listExports('import')));
    expect(expected['quorate/patterns/sketches']).toContain('BloomFilter: function');
    expect(JSON.parse(await project.node('exports.mjs', listExports('import')))).toEqual(expected);
    // NestJS is an ES module, so the CommonJS copy of its integration is loaded by its path, without the flag.
    const { 'quorate/nestjs': nestjs, ...others } = expected;
    const required = await project.node('exports.cjs', listExports('require', Object.keys(others)), COMMONJS);
    expect(JSON.parse(required)).toEqual(others);
    const path = './node_modules/quorate/dist/subpaths/nestjs.cjs';
    expect(JSON.parse(await project.node('nestjs.cjs', listExports('require', [path])))).toEqual({ [path]: nestjs });
  });

  test('import and require return the same objects', async () => {
    const program = `
      import { createRequire } from 'node:module';
      const require = createRequire(import.meta.url);
      for (const name of ${JSON.stringify(ENTRY_POINTS)}) {
        const required = require(name);
        for (const [key, value] of Object.entries(await import(name)))
          if (!Object.is(required[key], value)) console.log(name, key);
      }`;
    expect(await project.node('both.mjs', program)).toBe('');
  });

  test.each([
    ['ES modules', []],
    ['CommonJS', [COMMONJS]],
  ])('entry points share their classes as %s', async (_format, flags) => {
    const program = `
      const { CoreError, ResilienceError } = require('quorate');
      console.log(
        CoreError === require('quorate/cluster/client').CoreError,
        ResilienceError === require('quorate/patterns/resilience').ResilienceError,
      );`;
    expect(await project.node('same.cjs', program, ...flags)).toBe('true true');
  });

  // In a cycle, a chunk can run before one whose classes it extends, depending on which is imported first.
  test('chunks do not import each other in a cycle', () => {
    const acyclic = new Set<string>();
    const visit = (file: string, importers: readonly string[]): void => {
      if (acyclic.has(file)) return;
      expect(importers).not.toContain(file);
      for (const [, path] of installed(file).matchAll(/^import .*"(\.[^"]+)";$/gm))
        visit(join(file, '..', path!), [...importers, file]);
      acyclic.add(file);
    };
    for (const name of readdirSync(project.path('node_modules/quorate/dist/chunks')))
      if (name.endsWith('.js')) visit(`dist/chunks/${name}`, []);
  });

  /** Runs a program, and returns the files of the package that it imports. */
  async function loadedBy(program: string): Promise<string[]> {
    project.write(
      'hook.mjs',
      `import { writeSync } from 'node:fs';
      export function load(url, context, next) { writeSync(1, url + '\\n'); return next(url, context); }`,
    );
    project.write('log.mjs', "import { register } from 'node:module'; register('./hook.mjs', import.meta.url);");
    const urls = (await project.node('loaded.mjs', program, '--import', './log.mjs')).split('\n');
    return urls.flatMap((url) => url.split('/node_modules/quorate/')[1] ?? []);
  }

  test('importing retry loads three files', async () => {
    expect((await loadedBy("import { retry } from 'quorate'; await retry(() => 1);")).sort()).toEqual([
      'dist/chunks/base.js',
      'dist/chunks/main.js',
      'dist/index.js',
    ]);
  });

  test.each(['postgres', 'mysql', 'redis', 'sqlite', 'quorate', 'etcd'])(
    'importing the backend %s loads less than 20 files and 1 MB',
    async (name) => {
      const loaded = await loadedBy(`import 'quorate/engines/${name}';`);
      expect(loaded).toContain('dist/chunks/coordinator.js');
      expect(loaded.length).toBeLessThan(20);
      expect(loaded.map(installed).join('').length).toBeLessThan(1_000_000);
    },
  );

  test('a feature loads when it is first used, and shares its classes with the ES modules', async () => {
    const program = `
      import { createRequire } from 'node:module';
      import { memory } from 'quorate/engines/memory';
      const isLoaded = (name) => Object.keys(createRequire(import.meta.url).cache).some((path) => path.includes(name));
      const shared = memory();
      console.log(isLoaded('feature-'));
      const error = await shared.queue('mail').add(1, { delayMs: 'soon' }).catch((error) => error);
      console.log(isLoaded('feature-queue.'), isLoaded('feature-stream.'));
      const { EngineError } = await import('quorate/engines');
      console.log(error.constructor === EngineError, /at Queue\\.add .*feature-queue/.test(error.stack));`;
    expect(await project.node('on-demand.mjs', program)).toBe('false\ntrue false\ntrue true');
  });

  test.each([
    ['ES modules', []],
    ['CommonJS', [COMMONJS]],
  ])('cron jobs, password hashing and the dashboard load on demand as %s', async (format, flags) => {
    const [port, httpPort] = await freePorts(2);
    const program = `
      const { startNode } = require('quorate');
      const { memory } = require('quorate/engines/memory');
      (async () => {
        const job = await memory().cron('report', { cron: '0 3 * * *', timeZone: 'Europe/Berlin' }, () => {});
        await job.stop();
        const node = await startNode({
          name: 'a', dataDir: 'data-${format}', port: ${port}, httpPort: ${httpPort}, logLevel: 'error',
          initialCluster: { a: '127.0.0.1:${port}' },
        });
        const client = await node.client();
        await client.cluster.changeUsers({ action: 'add-user', user: 'root', password: 'secret' });
        const script = await fetch('http://127.0.0.1:${httpPort}/lab/live.html?file=database.js');
        console.log(job.name, script.status, (await script.text()).length > 1000);
        await client.close();
        await node.stop();
      })();`;
    expect(await project.node('lazy.cjs', program, ...flags)).toBe('report 200 true');
  });

  test.each([
    ['ES modules', 'mjs', 'await import', []],
    ['CommonJS', 'cjs', 'require', [COMMONJS]],
  ])('the database dashboard finds its files as %s', async (_format, extension, load, flags) => {
    const program = `
      (async () => {
        const { dashboard } = ${load}('quorate/dashboard');
        const { memory } = ${load}('quorate/engines/memory');
        const page = dashboard(memory(), { authorize: () => true });
        const headers = { 'x-quorate-dashboard': '1' };
        for (const query of ['', 'file=database.js', 'file=database.css', 'api=view&section=services'])
          console.log((await page(new Request('http://localhost/?' + query, { headers }))).status);
      })();`;
    expect(await project.node(`dashboard.${extension}`, program, ...flags)).toBe('200\n200\n200\n200');
  });

  test('the lab’s pages are included, but not the modules they were made from', async () => {
    const [port] = await freePorts(1);
    const lab = spawn(project.path('node_modules/.bin/quorate'), ['lab', '--port', String(port)]);
    onTestFinished(() => void lab.kill());
    await once(lab.stdout, 'data');
    for (const file of ['index.html', 'index.js', 'live.html', 'live.js', 'style.css', 'worker.js', 'licenses.txt'])
      expect((await fetch(`http://127.0.0.1:${port}/${file}`)).status, file).toBe(200);
    expect(readdirSync(project.path('node_modules/quorate/packages/lab'))).toEqual(['README.md']);
  });
});

describe('the command', () => {
  test('prints its version', async () => {
    const { version } = JSON.parse(readFileSync(join(REPOSITORY, 'package.json'), 'utf8'));
    expect(await project.run('npx', ['--no-install', 'quorate', '--version'])).toBe(version);
  });

  test('has the same commands as a checkout, and all their modules load', async () => {
    const checkout = join(REPOSITORY, 'packages/quorate/bin/quorate.js');
    expect(await quorate('--help')).toBe(await project.run(checkout, ['--help']));
  });

  test('runs simulations in worker processes', async () => {
    const output = await quorate('sim', 'core', '--seeds', '2', '--seconds', '1', '--jobs', '2');
    expect(output).toMatch(/\b0 violations/);
  });

  test('creates certificates that a node and a client accept', async () => {
    const [port, etcdPort] = await freePorts(2);
    expect(await quorate('certs', 'a=127.0.0.1')).toMatch(/^certs\/a +node a at 127\.0\.0\.1, until/);
    expect(installed('dist/licenses.txt')).toContain('@peculiar/x509');
    const program = `
      import { connect, startNode } from 'quorate';
      const settings = { name: 'a', dataDir: 'data', port: ${port}, etcdPort: ${etcdPort}, logLevel: 'error' };
      const node = await startNode({ ...settings, tls: 'certs/a', initialCluster: { a: '127.0.0.1:${port}' } });
      const client = await connect('127.0.0.1:${port}', { tls: 'certs/client' });
      await client.put('a', 'b');
      const anonymous = await connect('127.0.0.1:${port}', { tls: { ca: 'certs/ca.crt' } }).catch((error) => error);
      const plain = await fetch('http://127.0.0.1:${etcdPort}/version');
      console.log((await client.get('a')).version, anonymous.code, plain.status);
      await client.close();
      await node.stop();`;
    expect(await project.node('secure.mjs', program)).toBe('1 not-trusted 403');
  });
});

describe('a bundler', () => {
  test.each([
    ['retry', 'quorate'],
    ['uuidv7', 'quorate'],
    ['BloomFilter', 'quorate/patterns/sketches'],
    ['VectorClock', 'quorate/patterns/time'],
  ])('drops as much around %s as it does from separate modules', async (name, entryPoint) => {
    const code = `export { ${name} } from '${entryPoint}';`;
    const fromChunks = await bundle(code, { minify: true, from: project.directory });
    const fromModules = await bundle(code, { minify: true });
    expect(fromChunks.code.length).toBeLessThan(fromModules.code.length * 1.02);
  });

  test('gives browsers a root entry point without Node.js modules', async () => {
    const { code } = await bundle("export * from 'quorate';", { from: project.directory });
    const { connect } = await runInBrowserRealm(code, WEB_GLOBALS);
    await expect(connect()).rejects.toThrow(/^connect needs the sockets of Node.js/);
  });

  test.each(['esm', 'cjs'] as const)('includes the features that load on demand, as %s', async (format) => {
    const contents = `
      import { memory } from 'quorate/engines/memory';
      const shared = memory();
      const orders = shared.workflow('orders', (wf) => wf.step('pay', () => 'paid'));
      orders.work();
      shared.cron('report', { cron: '0 3 * * *' }, () => {})
        .then(() => orders.start('a'))
        .then(() => orders.result('a'))
        .then(console.log)
        .then(() => shared.close());`;
    const stdin = { contents, resolveDir: project.directory };
    const built = await build({ stdin, bundle: true, platform: 'node', format, write: false });
    const file = format === 'esm' ? 'app.mjs' : 'app.cjs';
    expect(await createProject(`features-${format}`).node(file, built.outputFiles[0]!.text)).toBe('paid');
  });

  test('can put an application with a node into one file', async () => {
    const [port, etcdPort] = await freePorts(2);
    const contents = `
      import { startNode } from 'quorate';
      const settings = { name: 'a', dataDir: 'data', port: ${port}, etcdPort: ${etcdPort}, logLevel: 'error' };
      const node = await startNode({ ...settings, initialCluster: { a: '127.0.0.1:${port}' } });
      const client = await node.client();
      await client.put('a', 'b');
      const response = await fetch('http://127.0.0.1:${etcdPort}/v3/kv/range', { method: 'POST', body: '{"key":"YQ=="}' });
      console.log(atob((await response.json()).kvs[0].value));
      await client.close();
      await node.stop();`;
    const stdin = { contents, resolveDir: project.directory };
    const built = await build({ stdin, bundle: true, minify: true, platform: 'node', format: 'esm', write: false });
    expect(await createProject('bundled').node('app.mjs', built.outputFiles[0]!.text)).toBe('b');
  });
});

describe('the type declarations', () => {
  const compile = (...args: string[]): Promise<string> =>
    project.run(join(REPOSITORY, 'node_modules/.bin/tsc'), [
      ...['--noEmit', '--strict', '--skipLibCheck', 'false', '--target', 'es2022', '--ignoreConfig'],
      ...['--module', 'nodenext', ...args],
    ]);

  test('pass the type check themselves, without the DOM library', async () => {
    const lines = ENTRY_POINTS.map((name) => `export type {} from '${name}';`).join('\n');
    project.write('all.mts', lines);
    project.write('all.cts', lines);
    expect(await compile('--lib', 'esnext', '--types', 'node', 'all.mts', 'all.cts')).toBe('');
  });

  test.each(['patterns/resilience', 'patterns/sketches'])(
    'of quorate/%s need only the language’s own library',
    async (name) => {
      project.write('alone.mts', `export type {} from 'quorate/${name}';`);
      expect(await compile('--lib', 'es2022', '--types', '', 'alone.mts')).toBe('');
    },
  );

  test('declare each class once, for all entry points and both module systems', async () => {
    // A class with private members is not assignable to a copy of itself.
    project.write('client.cts', "export type { Client } from 'quorate/cluster/client';");
    const program = `
      import { connect } from 'quorate';
      import type { Client } from './client.cjs';
      export const client: Client = await connect();`;
    project.write('once.mts', program);
    expect(await compile('--lib', 'esnext', '--types', 'node', 'once.mts')).toBe('');
  });

  test('keep doc comments and omit internal members', () => {
    const declarations = files.filter((file) => /^quorate\/.*\.d\.cts$/.test(file));
    const text = declarations.map((file) => installed(`../${file}`)).join('\n');
    expect(text).toMatch(/\*\/\n(export )?declare function retry\b/);
    expect(text).not.toMatch(/^ +(\/\*)?\*.*@internal/m);
  });
});
