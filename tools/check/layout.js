/** How the repository is laid out: which package may import which, and what each may touch. */

/**
 * Who may import whom (design, section 2). `tests` is what a package's own test files may import besides: they are not published.
 *
 * @type {Readonly<Record<string, { readonly code: readonly string[], readonly tests: readonly string[] }>>}
 */
export const MAY_IMPORT = {
  patterns: { code: [], tests: [] },
  env: { code: ['patterns'], tests: [] },
  ready: { code: ['patterns', 'env'], tests: ['sim'] },
  sim: { code: ['patterns', 'env'], tests: [] },
  cluster: { code: ['patterns', 'env'], tests: ['sim'] },
  gateways: { code: ['patterns', 'env', 'cluster'], tests: ['sim'] },
  engines: { code: ['patterns', 'env', 'ready', 'cluster', 'gateways'], tests: ['sim'] },
  adapters: { code: ['patterns'], tests: [] },
  scenarios: { code: ['patterns', 'env', 'sim', 'cluster'], tests: [] },
  lab: { code: ['patterns', 'env', 'sim', 'cluster', 'scenarios'], tests: [] },
  quorate: {
    code: ['patterns', 'env', 'ready', 'sim', 'cluster', 'gateways', 'engines', 'adapters', 'scenarios', 'lab'],
    tests: [],
  },
};

/**
 * Rooms of a package, in the order in which one meets them on the way from an application's call down to the bytes. At run time each needs only those behind it.
 *
 * @type {Readonly<Record<string, readonly string[]>>}
 */
export const ROOMS = {
  cluster: [
    'node',
    'client',
    'core/server',
    'core/service',
    'core/machine',
    'core',
    'commands',
    'store',
    'membership',
    'raft',
    'storage',
    'transport',
    'protocol',
    'wire',
  ],
};

/**
 * Folders whose files may know each other's types, all the way round, with the reason.
 *
 * @type {Readonly<Record<string, string>>}
 */
export const KNOW_EACH_OTHER = {
  'packages/patterns/src/consensus/raft/': 'one state machine, in parts that share its state',
  'packages/sim/src/disk/': 'a disk and the files that are open on it',
  'packages/sim/src/net/': 'a network and the ends of its connections',
  'packages/sim/src/world/': 'a world, its machines and their processes',
};

/**
 * What runs, in the words of the catalogue's last column. A file belongs to the first folder that holds it.
 *
 * @type {Readonly<Record<string, string>>}
 */
export const WHAT_RUNS = {
  'packages/cluster/src/raft/': 'consensus',
  'packages/cluster/src/storage/': 'log',
  'packages/cluster/src/transport/': 'network',
  'packages/cluster/src/wire/': 'network',
  'packages/cluster/src/client/': 'client',
  'packages/cluster/src/membership/': 'membership',
  'packages/cluster/src/store/partitions/': 'partitions',
  'packages/cluster/src/store/disk/': 'shared data on disk',
  'packages/cluster/src/store/': 'shared data',
  'packages/cluster/src/': 'core',
  'packages/gateways/src/redis/': 'Redis port',
  'packages/gateways/src/etcd/': 'etcd port',
  'packages/gateways/src/http/': 'HTTP port',
  'packages/engines/src/': 'engines',
  'packages/adapters/src/': 'adapters',
  'packages/quorate/src/': 'command line',
  'packages/scenarios/src/store/measure/': 'measurements',
};

/** Packages without any dependency but each other. */
export const WITHOUT_DEPENDENCIES = ['patterns', 'env', 'ready', 'sim'];

/** Packages that run wherever JavaScript does: no `node:`, and none of the world but through `Env`. */
const PURE = ['patterns', 'env', 'ready', 'sim', 'cluster', 'scenarios'];

/** Files in pure packages that may touch the world, with the reason. A path that ends in `/` stands for all below it. */
const WORLDLY = {
  'packages/env/src/node/': 'implements Env on Node.js',
  'packages/ready/src/platform/globals.ts': 'binds clock, timers and randomness to the globals of any runtime',
};

/** Code that is published as one file with all that it imports, so that whoever installs the package needs nothing more, with the reason. */
export const IN_ONE_FILE = {
  'packages/lab/src/live/': 'becomes live.js, by tools/lab/main.js',
  'packages/lab/src/data/': 'becomes data.js and data-worker.js, by tools/lab/main.js',
  'packages/lab/src/histories/': 'becomes histories.js and histories-worker.js, by tools/lab/main.js',
  'packages/quorate/src/certificates/make.ts':
    'is bundled with its library into the command, by tools/build/rolldown.config.js',
  'packages/lab/src/page/': 'becomes index.js, by tools/lab/main.js',
  'packages/lab/src/learn/': 'becomes learn.js, by tools/lab/main.js',
  'packages/lab/src/parts/': 'part of what the pages share, by tools/lab/main.js',
};

/** Single uses of globals in pure packages, with the reason. Each must be there. */
export const NAMED_EXCEPTIONS = [
  {
    path: 'packages/patterns/src/resilience/http-failure.ts',
    names: ['Date'],
    reason: 'reads the date in a header; what time it is now is passed in',
  },
  {
    path: 'packages/sim/src/engine/drain.ts',
    names: ['process', 'MessageChannel'],
    reason: 'runs the promise reactions that are due between two simulated events',
  },
  {
    path: 'packages/sim/src/world/guard.test.ts',
    names: ['Math.random', 'setTimeout', 'setInterval'],
    reason: 'shows that each of them is caught inside a simulated run',
  },
  {
    path: 'packages/sim/src/world/determinism.test.ts',
    names: ['Math.random'],
    reason: 'shows that comparing two runs can fail',
  },
];

/** @param {string} path */
export const packageOf = (path) => /^packages\/([^/]+)\//.exec(path)?.[1];

/** @param {string} path */
export const isSource = (path) => /\.[cm]?[jt]sx?$/.test(path) && !path.endsWith('.d.ts');

/** @param {string} path */
export const isTest = (path) =>
  /\.(test|fixture|long\.test|conformance)\.[jt]s$/.test(path) || /(^|\/)(testdata|fixtures)\//.test(path);

/** Source files of packages, tests excluded. @param {string} path */
export const isPackageCode = (path) => /^packages\/[^/]+\/src\//.test(path) && isSource(path) && !isTest(path);

/** True for a file that may not touch the world. @param {string} path */
export const isPure = (path) =>
  PURE.includes(packageOf(path) ?? '') &&
  /^packages\/[^/]+\/src\//.test(path) &&
  !Object.keys(WORLDLY).some((worldly) => (worldly.endsWith('/') ? path.startsWith(worldly) : path === worldly));
