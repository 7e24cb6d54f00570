import { existsSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { beforeAll, expect, test } from 'vitest';
import { freePorts } from '../free-ports.ts';
import { type Project, REPOSITORY, tarball, temporaryProjects } from './project.fixture.ts';

const createProject = temporaryProjects();
let file: string;
let registry: string;
/** A closed port that stands in for the `@quorate` scope, so that no test can fetch these names from a registry. */
let nowhere: string;

beforeAll(async () => {
  const packer = createProject('packer');
  file = await tarball(packer);
  registry = await packer.run('npm', ['config', 'get', 'registry']);
  nowhere = `http://127.0.0.1:${(await freePorts(1))[0]}/`;
}, 600_000);

function newApp(name: string): Project {
  const app = createProject(name);
  app.write('.npmrc', `registry=${registry}\n@quorate:registry=${nowhere}\nupdate-notifier=false\n`);
  return app;
}

/** Installs a package manager from the registry, and returns the path of its command. */
async function packageManager(spec: string, command: string): Promise<string> {
  const home = createProject(`tool-${spec.replaceAll('/', '-')}`);
  await home.npmInstall(spec);
  return home.path(`node_modules/.bin/${command}`);
}

const VERSION = /^\d+\.\d+\.\d+$/m;

test('pnpm installs the tarball', async () => {
  const pnpm = await packageManager('pnpm@10', 'pnpm');
  const app = newApp('pnpm');
  await app.runOnline(pnpm, ['add', '--store-dir', app.path('store'), file]);
  await app.expectReadmeExample();
  expect(await app.run(pnpm, ['exec', 'quorate', '--version'])).toMatch(VERSION);
});

test('Yarn 1 installs the tarball', async () => {
  const yarn = await packageManager('yarn@1', 'yarn');
  const app = newApp('yarn-1');
  app.write('.yarnrc', `registry "${registry}"\ndisable-self-update-check true\ncache-folder "./cache"\n`);
  await app.runOnline(yarn, ['add', '--non-interactive', `file:${file}`]);
  await app.expectReadmeExample();
  expect(await app.run(yarn, ['--silent', 'run', 'quorate', '--version'])).toMatch(VERSION);
});

test('Yarn 4 installs the tarball with Plug’n’Play', async () => {
  const yarn = await packageManager('@yarnpkg/cli-dist@4', 'yarn');
  const app = newApp('yarn-4');
  const settings = {
    npmRegistryServer: registry,
    npmScopes: { quorate: { npmRegistryServer: nowhere } },
    enableTelemetry: false,
    globalFolder: './cache',
  };
  app.write('.yarnrc.yml', JSON.stringify(settings));
  await app.runOnline(yarn, ['add', `quorate@file:${file}`]);
  await app.expectReadmeExample(yarn, 'node');
  // This subcommand loads a worker and the lab from inside the zip archive.
  const simulation = ['quorate', 'sim', 'core', '--seeds', '2', '--seconds', '1', '--jobs', '2'];
  expect(await app.run(yarn, simulation)).toMatch(/\b0 violations/);
});

test('Bun installs the tarball, and runs the example itself', async () => {
  const bun = await packageManager('bun@1', 'bun');
  const app = newApp('bun');
  app.write('bunfig.toml', `telemetry = false\n[install.scopes]\n"@quorate" = "${nowhere}"\n`);
  await app.runOnline(bun, ['add', file], { BUN_INSTALL_CACHE_DIR: app.path('cache') });
  await app.expectReadmeExample();
  await app.expectReadmeExample(bun);
});

test('npm installs the last commit from a git URL', async () => {
  const app = newApp('git');
  await app.run('git', ['clone', '--quiet', REPOSITORY, 'repository']);
  await app.npmInstall(`git+${pathToFileURL(app.path('repository'))}`);
  await app.expectReadmeExample();
  expect(await app.run('npx', ['--no-install', 'quorate', '--version'])).toMatch(VERSION);
  expect(existsSync(app.path('node_modules/quorate/dist/lab/index.html'))).toBe(true);
});
