/** The repository's architecture as data: which package may import which, and which code may do I/O. */

/**
 * The packages that each package may import. `tests` lists additional imports for its test files, which are not
 * published.
 *
 * @type {Readonly<Record<string, { readonly code: readonly string[], readonly tests: readonly string[] }>>}
 */
export const MAY_IMPORT = {
  patterns: { code: [], tests: [] },
  env: { code: ['patterns'], tests: [] },
  'in-process': { code: ['patterns', 'env'], tests: ['sim'] },
  sim: { code: ['patterns', 'env'], tests: [] },
  cluster: { code: ['patterns', 'env'], tests: ['sim'] },
  gateways: { code: ['patterns', 'env', 'cluster'], tests: ['sim', 'dashboard'] },
  engines: { code: ['patterns', 'env', 'in-process', 'cluster', 'gateways'], tests: ['sim'] },
  services: { code: ['patterns', 'env', 'in-process', 'engines'], tests: ['sim'] },
  actors: { code: ['patterns', 'env', 'in-process', 'engines', 'cluster'], tests: ['sim'] },
  adapters: { code: ['patterns'], tests: [] },
  scenarios: { code: ['patterns', 'env', 'sim', 'cluster'], tests: [] },
  lab: { code: ['patterns', 'env', 'sim', 'cluster', 'scenarios'], tests: [] },
  dashboard: {
    code: ['patterns', 'env', 'cluster', 'gateways', 'engines', 'services', 'actors', 'lab'],
    tests: ['sim'],
  },
  quorate: {
    code: [
      'patterns',
      'env',
      'in-process',
      'sim',
      'cluster',
      'gateways',
      'engines',
      'services',
      'actors',
      'adapters',
      'lab',
      'dashboard',
    ],
    tests: ['cli'],
  },
  cli: {
    code: [
      'patterns',
      'env',
      'sim',
      'cluster',
      'gateways',
      'engines',
      'services',
      'actors',
      'scenarios',
      'lab',
      'dashboard',
      'quorate',
    ],
    tests: [],
  },
};

/**
 * The layers inside a folder, from the highest to the lowest. At run time, a layer may import only later ones.
 *
 * @type {Readonly<Record<string, readonly string[]>>}
 */
export const LAYERS = {
  'packages/cluster/src/': [
    'node',
    'client',
    'core/server',
    'core/service',
    'core/machine',
    'core',
    'ranges',
    'commands',
    'leaderless',
    'membership',
    'raft',
    'storage',
    'transport',
    'protocol',
    'kv',
    'wire',
  ],
  'packages/engines/src/features/': [
    'admin',
    'problems',
    'inspection',
    'transactions',
    'workflow/api',
    'workflow/execution',
    'workflow/execution/steps',
    'workflow/execution/children',
    'workflow/execution/events',
    'workflow/execution/output',
    'workflow/execution/journal',
    'workflow/execution/function',
    'workflow/execution/promises',
    'workflow/control/triggers',
    'workflow/control',
    'workflow/queries',
    'workflow/storage',
    'workflow/storage/events',
    'workflow/storage/format',
    'workflow/definition',
    'outbox',
    'queue',
    'schedule',
    'stream',
    'queue-jobs',
    'saga',
    'once',
    'cron',
    'calendar',
    'cache',
    'registry',
    'ids',
    'kv',
    'read-write-lock',
    'semaphore',
    'lock',
    'rate-limit',
    'stats',
  ],
};

/**
 * For each folder of `engines`, the folders that it must not import, not even for types. Features and backends meet
 * only at the interfaces in `ports`.
 *
 * @type {Readonly<Record<string, readonly string[]>>}
 */
export const ENGINES_MUST_NOT_IMPORT = {
  ports: ['features', 'backends', 'integrations'],
  runtime: ['features', 'backends', 'integrations'],
  features: ['backends', 'integrations'],
  backends: ['features', 'integrations'],
};

/**
 * Folders in which type-only import cycles are allowed, with the reason.
 *
 * @type {Readonly<Record<string, string>>}
 */
export const TYPE_CYCLES_ALLOWED = {
  'packages/patterns/src/consensus/raft/': 'the parts of one state machine share its state',
  'packages/sim/src/disk/': 'a disk and its open files refer to each other',
  'packages/sim/src/net/': 'a network and its connection endpoints refer to each other',
  'packages/sim/src/world/': 'a world, its machines and their processes refer to each other',
};

/**
 * Production folders and their labels in the catalogue's "Used in" column. The first matching folder wins.
 *
 * @type {Readonly<Record<string, string>>}
 */
export const PRODUCTION_FOLDERS = {
  'packages/cluster/src/raft/': 'consensus',
  'packages/cluster/src/storage/': 'log',
  'packages/cluster/src/transport/': 'network',
  'packages/cluster/src/wire/': 'network',
  'packages/cluster/src/client/': 'client',
  'packages/cluster/src/ranges/': 'transactional ranges',
  'packages/cluster/src/membership/': 'membership',
  'packages/cluster/src/leaderless/partitions/': 'partitions',
  'packages/cluster/src/leaderless/disk/': 'shared data on disk',
  'packages/cluster/src/leaderless/': 'shared data',
  'packages/cluster/src/': 'core',
  'packages/gateways/src/redis/': 'Redis port',
  'packages/gateways/src/etcd/': 'etcd port',
  'packages/gateways/src/consul/': 'Consul port',
  'packages/gateways/src/dns/': 'DNS port',
  'packages/gateways/src/discovery/': 'health checks',
  'packages/gateways/src/kv-connect/': 'KV Connect port',
  'packages/gateways/src/http/': 'HTTP port',
  'packages/engines/src/': 'engines',
  'packages/services/src/': 'services',
  'packages/actors/src/': 'actors',
  'packages/adapters/src/': 'adapters',
  'packages/dashboard/src/': 'dashboard',
  'packages/quorate/src/': 'node',
  'packages/cli/src/': 'command line',
  'packages/scenarios/src/store/measure/': 'measurements',
};

/**
 * Folders of `patterns` that have no entry point of their own, with the family whose entry point exports their names.
 *
 * @type {Readonly<Record<string, string>>}
 */
export const PUBLISHED_WITH = { workflow: 'transactions' };

/** Packages that have no third-party dependencies. */
export const WITHOUT_DEPENDENCIES = ['patterns', 'env', 'in-process', 'sim'];

/** Packages that run on any JavaScript runtime. They import nothing from `node:` and do all I/O through `Env`. */
const PURE = ['patterns', 'env', 'in-process', 'sim', 'cluster', 'scenarios'];

/** Files in pure packages that may do I/O, with the reason. A path that ends in `/` covers the whole folder. */
const MAY_DO_IO = {
  'packages/env/src/node/': 'implements Env on Node.js',
  'packages/in-process/src/platform/globals.ts': 'binds clock, timers and randomness to the globals of any runtime',
};

/** Code that is bundled with its imports, which may therefore be development dependencies. The value says where. */
export const IN_ONE_FILE = {
  'packages/dashboard/src/page/': 'bundled into one script by tools/lab/dashboard.js',
  'packages/lab/src/no-cluster/': 'bundled into live.js by tools/lab/lab.js',
  'packages/lab/src/data/': 'bundled into data.js and data-worker.js by tools/lab/lab.js',
  'packages/lab/src/histories/': 'bundled into histories.js and histories-worker.js by tools/lab/lab.js',
  'packages/cli/src/certificates/make.ts':
    'is bundled with its library into the command, by tools/build/rolldown.config.js',
  'packages/cli/src/commands/support/columns.ts': 'is bundled with its library into the command',
  'packages/cli/src/transfer/redis-connection.ts': 'is bundled with its library into the command',
  'packages/engines/src/runtime/values/': 'is bundled with its library, which Jest could not load as an ES module',
  'packages/env/src/node/text-encoding.ts': 'is bundled with its library, which Jest could not load as an ES module',
  'packages/gateways/src/etcd/protobuf/': 'is bundled with the few modules that it uses of its library',
  'packages/lab/src/page/': 'bundled into index.js by tools/lab/lab.js',
  'packages/lab/src/learn/': 'bundled into learn.js and transfer-worker.js by tools/lab/lab.js',
  'packages/lab/src/parts/': "bundled into the pages' shared chunk by tools/lab/lab.js",
};

/** Permitted uses of globals in pure packages, with the reason. An entry that is no longer needed is an error. */
export const NAMED_EXCEPTIONS = [
  {
    path: 'packages/cluster/src/kv/encoding/v8-deserializer.ts',
    names: ['Date'],
    reason: 'restores a stored date, and never reads the clock',
  },
  {
    path: 'packages/patterns/src/resilience/retries/http-failure.ts',
    names: ['Date'],
    reason: 'parses the date in a header; the current time is passed in',
  },
  {
    path: 'packages/patterns/src/resilience/memory/process-memory.ts',
    names: ['process', 'WeakRef'],
    reason: 'reads the limit of the real heap, which all packages share; a simulation has budgets of its own',
  },
  {
    path: 'packages/sim/src/engine/drain.ts',
    names: ['process', 'MessageChannel'],
    reason: 'drains the microtask queue between two simulated events',
  },
  {
    path: 'packages/sim/src/world/guard.test.ts',
    names: ['Math.random', 'setTimeout', 'setInterval'],
    reason: 'tests that a simulation detects each of these calls',
  },
  {
    path: 'packages/sim/src/world/determinism.test.ts',
    names: ['Math.random'],
    reason: 'tests that the determinism check can fail',
  },
];

/**
 * Returns the package and subpath that an `index.ts` is imported as, such as `patterns/time`. The folders that group
 * the backends and integrations of `engines` are not part of the subpath.
 *
 * @param {string} path
 */
export function subpathOf(path) {
  const [, name, folder = ''] = /^packages\/([^/]+)\/src\/(?:(.+)\/)?index\.ts$/.exec(path) ?? [];
  if (name === undefined) return undefined;
  if (name === 'cluster' && folder === 'leaderless') return { name, subpath: 'store' };
  return { name, subpath: name === 'engines' ? folder.replace(/^(backends|integrations)\//, '') : folder };
}

/** @param {string} path */
export const packageOf = (path) => /^packages\/([^/]+)\//.exec(path)?.[1];

/** @param {string} path */
export const isSource = (path) => /\.[cm]?[jt]sx?$/.test(path) && !path.endsWith('.d.ts');

/** @param {string} path */
export const isTest = (path) =>
  /\.(test|fixture|long\.test|conformance)\.[jt]s$/.test(path) || /(^|\/)(testdata|fixtures)\//.test(path);

/** Source files of packages, tests excluded. @param {string} path */
export const isPackageCode = (path) => /^packages\/[^/]+\/src\//.test(path) && isSource(path) && !isTest(path);

/** Whether the file must not do I/O directly. @param {string} path */
export const isPure = (path) =>
  PURE.includes(packageOf(path) ?? '') &&
  /^packages\/[^/]+\/src\//.test(path) &&
  !Object.keys(MAY_DO_IO).some((allowed) => (allowed.endsWith('/') ? path.startsWith(allowed) : path === allowed));
