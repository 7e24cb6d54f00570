import { describe, expect, test } from 'vitest';
import { CATALOGUE } from '../../docs/catalogue/rows.js';
import { completed } from '../lockfile.js';
import { repoOf } from '../repo.js';
import type { Rule } from '../types.ts';
import { cycles } from './cycles.js';
import { exportsByName } from './exports.js';
import { families } from './families.js';
import { layers } from './layers.js';
import { leftovers } from './leftovers.js';
import { links } from './links.js';
import { machinePathsRule } from './machine-paths.js';
import { mutants } from './mutants.js';
import { names } from './names.js';
import { packages } from './packages.js';
import { ports } from './ports.js';
import { sizes } from './sizes.js';
import { syntax } from './syntax.js';

type Files = Readonly<Record<string, string>>;
const problems = (rule: Rule, files: Files): string[] =>
  rule.check(repoOf(files)).map(({ path, line, message }) => `${path}:${line} ${message}`);

/** Asserts that the rule accepts the good files and reports exactly one problem for the bad ones. */
const shows = (rule: Rule, bad: Files, message: string, good: Files): void => {
  expect(problems(rule, good)).toEqual([]);
  const found = problems(rule, bad);
  expect(found).toHaveLength(1);
  expect(found[0]).toContain(message);
};
const src = 'packages/patterns/src';

describe('cycles', () => {
  const rest = {
    [`${src}/b.ts`]: "export { c } from './d/c.ts';",
    [`${src}/d/c.ts`]: "import { a } from '../a.ts'; export const c = a;",
  };
  test('reports an indirect import cycle', () =>
    shows(
      cycles,
      { ...rest, [`${src}/a.ts`]: "import { c } from './b.ts'; export const a = 1;" },
      `${src}/a.ts:0 is part of an import cycle: ${src}/a.ts → ${src}/b.ts → ${src}/d/c.ts → ${src}/a.ts`,
      { ...rest, [`${src}/a.ts`]: 'export const a = 1;' },
    ));
  test('reports type-only cycles, except in exempt folders', () => {
    const parts = 'packages/sim/src/disk';
    const round = { [`${parts}/a.ts`]: "import type { b } from './b.ts';", [`${parts}/b.ts`]: "import './a.ts';" };
    const types = {
      ...rest,
      [`${src}/a.ts`]: "import type { c } from './b.ts'; import { type c as d } from './b.ts';",
    };
    shows(cycles, types, `${src}/a.ts:0 is part of an import cycle`, round);
  });
  test('reports an unused type cycle exemption', () =>
    shows(cycles, { 'packages/sim/src/disk/a.ts': '' }, 'no longer has a type cycle', {}));
  test('reports a file that imports itself', () =>
    expect(problems(cycles, { 'tools/a.js': "import './a.js';" })).toHaveLength(1));
});

describe('layers', () => {
  const file = 'packages/cluster/src/protocol/codec/a.ts';
  const rest = { 'packages/cluster/src/wire/b.ts': '', 'packages/cluster/src/core/service/c.ts': '' };
  test('reports an import from a higher layer, except in type imports and index files', () => {
    const good = "import '../../wire/b.ts'; import type { C } from '../../core/service/c.ts';";
    const index = { 'packages/cluster/src/wire/index.ts': "export { c } from '../core/service/c.ts';" };
    const bad = "import { c } from '../../core/service/c.ts';";
    const message = `${file}:1 protocol imports packages/cluster/src/core/service/c.ts from a higher layer`;
    shows(layers, { ...rest, [file]: bad }, message, { ...rest, ...index, [file]: good });
  });
  test('reports a folder that belongs to no layer', () =>
    shows(layers, { 'packages/cluster/src/new/a.ts': '' }, 'is in no layer', { 'packages/patterns/src/new/a.ts': '' }));

  const features = 'packages/engines/src/features';
  test('reports a feature that imports a higher feature', () => {
    const bad = { [`${features}/schedule/a.ts`]: "import { b } from '../workflow/queries/b.ts';" };
    const good = {
      [`${features}/workflow/queries/b.ts`]: "import '../../schedule/a.ts';",
      [`${features}/schedule/a.ts`]: "import '../calendar/c.ts'; import '../../runtime/queue/d.ts';",
    };
    shows(layers, bad, `schedule imports ${features}/workflow/queries/b.ts from a higher layer`, good);
  });
  test('applies inside the workflow engine, which has no files outside its layers', () => {
    const workflow = `${features}/workflow`;
    const good = { [`${workflow}/control/a.ts`]: "import '../storage/format/b.ts';" };
    const upward = { [`${workflow}/storage/format/b.ts`]: "import '../a.ts';" };
    shows(layers, upward, `workflow/storage/format imports ${workflow}/storage/a.ts from a higher layer`, good);
    shows(layers, { [`${workflow}/a.ts`]: '' }, 'is in no layer', good);
  });
  test('reports a feature that belongs to no layer', () =>
    shows(layers, { [`${features}/new/a.ts`]: '' }, 'is in no layer', { 'packages/engines/src/runtime/a.ts': '' }));
});

describe('ports', () => {
  const engines = 'packages/engines/src';
  test.each([
    ['features', 'backends'],
    ['backends', 'features'],
    ['runtime', 'integrations'],
  ])('reports that %s imports %s, except in tests', (from, to) => {
    const bad = `import type { B } from '../${to}/b.ts';`;
    const good = { [`${engines}/${from}/a.ts`]: "import '../ports/b.ts';", [`${engines}/${from}/a.test.ts`]: bad };
    shows(ports, { [`${engines}/${from}/a.ts`]: bad }, `${from} imports ${engines}/${to}/b.ts`, good);
  });
});

describe('exports', () => {
  const good = {
    [`${src}/index.ts`]:
      "export { a, type B } from './a.ts';\nexport type { C } from './a.ts';\nexport * from './b.ts';",
    [`${src}/a.ts`]: 'declare global { interface AbortSignal {} } export const a = 1;',
  };
  test.each([
    ['export *', 'a.ts', "export * from './b.ts';", 'export * hides'],
    ['export * as', 'a.ts', "export * as b from './b.ts';", 'export * hides'],
    ['a default export', 'a.ts', 'export default 1;', 'default export'],
    ['an export renamed to default', 'a.ts', 'const a = 1; export { a as default };', 'default export'],
    ['export =', 'a.ts', 'export = 1;', 'export = is not for ESM'],
    ['an enum', 'a.ts', 'export enum A { B }', 'enum A'],
    ['an unexported const enum', 'a.ts', 'const enum A { B }', 'enum A'],
    ['a namespace', 'a.ts', 'export namespace A { export const b = 1; }', 'namespace A'],
    ['code in an index', 'index.ts', 'export const a = 1;', 'an index.ts only re-exports'],
    ['an import in an index', 'b/index.ts', "import { a } from './a.ts'; export { a };", 'an index.ts only re-exports'],
  ])('reports %s', (_name, file, text, message) => {
    const found = problems(exportsByName, { [`${src}/${file}`]: text });
    expect(found[0]).toContain(`${src}/${file}:1 `);
    expect(found[0]).toContain(message);
  });
  test('allows named exports, and anything in unpublished files', () => {
    expect(
      problems(exportsByName, { ...good, 'vitest.config.ts': 'export default {};', [`${src}/a.test.ts`]: 'enum A {}' }),
    ).toEqual([]);
  });
});

describe('families', () => {
  const readme = `${src}/toys/top/README.md`;
  const good = {
    [`${src}/base/index.ts`]: '',
    [`${src}/toys/top/index.ts`]: "export { spin } from './top.ts';",
    [readme]: "# Tops\n```ts run\nimport { spin } from 'quorate/patterns/toys/top';\n```\n",
    [CATALOGUE]: '# All\n\n| to see something turn | a top: `turn()`, `spin` | [toys/top] |\n',
    'packages/quorate/src/index.ts': "export { turn } from '@quorate/in-process';",
    'examples/toys/main.ts': '',
    'examples/README.md': '| [toys](toys) |\n',
  };
  const without = (path: string): string[] =>
    problems(families, Object.fromEntries(Object.entries(good).filter(([each]) => each !== path)));

  test('accepts a family with a README, an example and a catalogue row', () =>
    expect(problems(families, good)).toEqual([]));
  test.each([
    [readme, `${readme}:0 quorate/patterns/toys/top has no README that explains its patterns and when to use them`],
    [
      CATALOGUE,
      `${CATALOGUE}:0 has no row of quorate/patterns/toys/top: | Use case | Pattern: \`Export\` | [toys/top] |`,
    ],
    ['examples/toys/main.ts', 'examples/toys:0 is missing: an example of quorate/patterns/toys/top to run'],
    ['examples/README.md', 'examples/README.md:0 does not name examples/toys'],
  ])('reports a missing %s', (path, problem) => expect(without(path)).toContain(problem));
  test('reports catalogue names that are not exported', () => {
    const rest = { ...good, [`${src}/toys/top/index.ts`]: '' };
    expect(problems(families, rest)).toEqual([`${CATALOGUE}:3 quorate/patterns/toys/top exports no spin`]);
    const misspelt = good[CATALOGUE].replace('turn()', 'trun()');
    expect(problems(families, { ...good, [CATALOGUE]: misspelt })).toEqual([`${CATALOGUE}:3 quorate exports no trun`]);
  });
  test.each([
    ['is not run', "```ts\nimport { spin } from 'quorate/patterns/toys/top';\n```\n"],
    ['imports another family', "```ts run\nimport { assert } from 'quorate/patterns/base';\n```\n"],
  ])('reports a README whose example %s', (_what, text) => {
    expect(problems(families, { ...good, [readme]: text })).toEqual([
      `${readme}:0 has no example that is run: a block fenced as "ts run" that imports quorate/patterns/toys/top`,
    ]);
  });
});

describe('leftovers', () => {
  test.each([
    ['test.only("a", f);'],
    ['describe.skip("a", f);'],
    ['it.todo("a");'],
    ['test.concurrent.only.each([1])("a", f);'],
    ['test.fails("a", f);'],
    ['xit("a", f);'],
    ['const t = suite.skip;'],
  ])('reports %s', (text) => {
    const [found] = problems(leftovers, { [`${src}/a.test.ts`]: `\n${text}` });
    expect(found).toContain(`${src}/a.test.ts:2 `);
    expect(found).toContain('is left in');
  });
  test('allows conditional skips, other objects and comments', () => {
    const text =
      'test.skipIf(!there)("a", f); describe.runIf(x)("b", f); stream.skip(3); test("c", f); // test.only("d", f)';
    expect(problems(leftovers, { [`${src}/a.test.ts`]: text, [`${src}/b.ts`]: 'test.only()' })).toEqual([]);
  });
});

describe('links', () => {
  const files = { 'docs/b.md': '# The Title\n## `code` and (more)\n## The title\n', 'packages/x/a.ts': '' };
  test.each([
    ['to no file', '[x](docs/c.md)', 'leads nowhere (there is no docs/c.md)'],
    ['to no heading', '[x](docs/b.md#nowhere)', 'docs/b.md has no heading #nowhere'],
    ['to a missing heading in the same file', '[x](#nowhere)', 'has no heading #nowhere'],
    ['out of the repository', '[x](../elsewhere.md)', 'leaves the repository'],
    ['with an absolute path', '[x](/docs/b.md)', 'is absolute'],
    ['of a picture', '![x](x.png)', 'leads nowhere'],
    ['by reference', '[x]: docs/c.md', 'leads nowhere'],
  ])('reports a link %s', (_name, text, message) => {
    const found = problems(links, { ...files, 'README.md': `# A\n\n${text}` });
    expect(found).toHaveLength(1);
    expect(found[0]).toContain('README.md:3 ');
    expect(found[0]).toContain(message);
  });
  test('allows valid links, external links and link syntax in code', () => {
    const text =
      '# A b\n[x](docs/b.md#the-title), [x](docs/b.md#code-and-more), [x](docs/b.md#the-title-1), [x](#a-b), [x](docs/), [x](packages/x)\n' +
      '[x](https://example.org/nowhere) `[x](nowhere)`\n```ts\nf[0](nowhere)\n```\n[y]: ./docs/b.md\n';
    expect(problems(links, { ...files, 'README.md': text })).toEqual([]);
  });
});

describe('mutants', () => {
  const code = {
    [`${src}/toy/index.ts`]: "export { f } from './toy.ts';",
    [`${src}/toy/toy.ts`]: 'export const f = (a: number): boolean => a > b;',
  };
  const entry = {
    file: 'toy.ts',
    function: 'f',
    original: 'export const f = (a: number): boolean => a > b;',
    mutated: 'export const f = (a: number): boolean => a >= b;',
    reason: 'b is never one of the numbers',
  };
  const file = 'tools/test/mutation/accepted/toy.json';

  test('reports an accepted mutant that no longer exists', () => {
    expect(problems(mutants, { ...code, [file]: JSON.stringify([entry]) })).toEqual([]);
    expect(problems(mutants, { ...code, [file]: JSON.stringify([{ ...entry, function: 'g' }]) })).toEqual([
      `${file}:0 toy.ts, g: ${entry.original} → ${entry.mutated}: this mutant no longer exists; update or remove the entry`,
    ]);
  });
  test('reports a file for an unknown family', () => {
    expect(problems(mutants, { [file]: '[]' })).toEqual([`${file}:0 there is no family of this name; remove it`]);
  });
});

describe('names', () => {
  test.each([
    ['a folder', { [`${src}/utils/a.ts`]: '' }, '"utils" says nothing'],
    ['a file', { [`${src}/helpers.ts`]: '' }, '"helpers.ts" says nothing'],
    ['a test file', { 'tools/common.test.ts': '' }, 'says nothing'],
    ['a file in CamelCase', { [`${src}/HashRing.ts`]: '' }, 'kebab-case'],
    ['an interface with an I prefix', { [`${src}/a.ts`]: 'interface IRing {}' }, 'interface IRing: leave out the I'],
  ])('reports %s', (_name, bad, message) =>
    shows(names, bad as unknown as Files, message, {
      [`${src}/hash-ring.prop.test.ts`]: 'interface Ring {} interface IPv4 {} interface Item {}',
      'docs/utils.md': '',
    }),
  );
});

describe('packages', () => {
  const json = (fields: object = {}) => JSON.stringify({ private: true, ...fields });
  const manifest = 'packages/env/package.json';
  const good = { [manifest]: json(), 'packages/env/README.md': '# Env' };
  test.each([
    [
      'a dependency',
      { [manifest]: json({ devDependencies: { lodash: '4' } }) },
      'has "devDependencies", which belongs',
    ],
    ['a version', { [manifest]: json({ version: '1.0.0' }) }, 'has "version", which belongs'],
    ['a package that could be published', { [manifest]: '{}' }, 'must be "private"'],
    ['a package without a README', { 'packages/sim/package.json': json() }, 'has no README.md'],
    [
      'a package missing from the import table',
      { 'packages/fresh/package.json': json(), 'packages/fresh/README.md': '# Fresh' },
      'not in the table',
    ],
  ])('reports %s', (_name, bad, message) => shows(packages, { ...good, ...bad }, message, good));
  test('reports a lock file that lacks platform packages, and can complete it', () => {
    const optionalDependencies = {
      '@x/cli-linux-x64-musl': '1.2.0',
      '@x/cli-win32-arm64': '1.2.0',
      '@x/wasm': '1.2.0',
    };
    const asks = { version: '1.2.0', dev: true, license: 'MIT', optionalDependencies };
    const lock = { packages: { 'node_modules/x': asks, 'node_modules/x/node_modules/@x/cli-win32-arm64': {} } };
    const complete = completed(lock);
    expect(complete.packages['node_modules/@x/cli-linux-x64-musl']).toEqual({
      ...{ version: '1.2.0', dev: true, license: 'MIT', optional: true },
      ...{ os: ['linux'], cpu: ['x64'], libc: ['musl'] },
    });
    expect(Object.keys(complete.packages)).toHaveLength(3);
    shows(
      packages,
      { 'package-lock.json': JSON.stringify(lock) },
      'lacks 1 optional platform packages, first node_modules/@x/cli-linux-x64-musl',
      {
        'package-lock.json': JSON.stringify(complete),
      },
    );
  });
});

describe('machine-paths', () => {
  // Assembled from parts, so that this file passes the rule itself.
  const home = ['', 'home', 'jane', ''].join('/');
  const registry = ['registry', 'npmjs', 'org'].join('.');
  const good = {
    'a.ts':
      "const a = '/tmp/x'; const b = 'docs/somewhere/b'; // https://example.org/somewhere/ /home/user/x ~/somewhere/",
    'package-lock.json': JSON.stringify({
      packages: { '': {}, 'node_modules/a': { version: '1', integrity: 'x' }, b: { resolved: 'packages/b' } },
    }),
  };
  test.each([
    ['the checkout', { 'a.md': 'see\n/somewhere/checkout/README.md' }, 'a.md:2 contains a machine-specific path'],
    ['a sibling of the checkout', { 'a.json': '"/somewhere/else"' }, 'contains a machine-specific path (/somewhere/'],
    ['a home', { 'a.sh': `cd ${home}x` }, `contains a machine-specific path (${home}`],
    ['a registry', { '.npmrc': `registry=https://${registry}/` }, 'names the package registry'],
    [
      'resolved URLs',
      { 'package-lock.json': JSON.stringify({ packages: { a: { resolved: 'https://example.org/a.tgz' } } }) },
      'has "resolved" URLs (1, starting with a)',
    ],
  ])('reports %s', (_name, bad, message) => shows(machinePathsRule, bad as unknown as Files, message, good));
});

describe('sizes', () => {
  const lines = (count: number) => 'a();\n'.repeat(count);
  const exceptions = (path: string, reason: string) => ({
    'tools/check/file-length-exceptions.json': JSON.stringify({ [path]: reason }),
  });
  const reason = 'a table that is read as one';
  test('reports a long file without an exception', () =>
    shows(sizes, { 'a.ts': lines(501) }, 'a.ts:0 501 lines, of at most 500', {
      'a.ts': lines(500),
      'b.md': lines(900),
    }));
  test('requires a meaningful reason for an exception', () =>
    shows(sizes, { 'a.ts': lines(501), ...exceptions('a.ts', 'because') }, '501 lines', {
      'a.ts': lines(501),
      ...exceptions('a.ts', reason),
    }));
  test('reports an unused exception', () =>
    shows(sizes, { 'a.ts': lines(5), ...exceptions('a.ts', reason) }, 'not too long any more', { 'a.ts': lines(5) }));
  const files = (count: number, folder: string, extension: string): Files =>
    Object.fromEntries(Array.from({ length: count }, (_, n) => [`${folder}/f${n}${extension}`, '']));
  test('reports a folder with more than 25 files', () =>
    shows(sizes, files(26, src, '.ts'), `${src}:0 26 files, of at most 25`, {
      ...files(25, src, '.ts'),
      ...files(25, `${src}/inner`, '.ts'),
      ...files(1, src, '.md'),
    }));
  test.each(['.test.ts', '.fixture.ts'])('counts the %s files of a folder only outside the packages', (extension) =>
    shows(sizes, files(26, 'tests/gateways', extension), 'tests/gateways:0 26 files', files(26, src, extension)),
  );
  test('reports a file over 1 MiB', () =>
    shows(sizes, { 'a.bin': 'x'.repeat((1 << 20) + 1) }, '1048577 bytes', { 'a.bin': 'x'.repeat(1 << 20) }));
});

describe('syntax', () => {
  test('reports a file that cannot be parsed', () =>
    shows(syntax, { 'a.ts': 'const = 1;' }, 'a.ts:0 cannot be parsed', { 'a.ts': '' }));
});
