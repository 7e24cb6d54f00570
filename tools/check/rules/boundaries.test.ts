import { describe, expect, test } from 'vitest';
import { repoOf } from '../repo.js';
import { boundaries } from './boundaries.js';

const folders = { './*': './src/*/index.ts' };
const manifest = JSON.stringify({ exports: { '.': './src/index.ts', ...folders } });
const house = {
  'package.json': JSON.stringify({
    dependencies: { 'sorted-btree': '2' },
    devDependencies: { vitest: '1', preact: '11' },
  }),
  'packages/patterns/package.json': JSON.stringify({ exports: folders }),
  'packages/patterns/src/base/index.ts': '',
  'packages/patterns/src/base/assert.ts': '',
  'packages/env/package.json': manifest,
  'packages/env/src/index.ts': '',
  'packages/sim/package.json': manifest,
  'packages/sim/src/check/index.ts': '',
  'packages/cluster/package.json': manifest,
  'packages/cluster/src/core/index.ts': '',
  'packages/lab/package.json': manifest,
  'examples/toys/package.json': JSON.stringify({ dependencies: { express: '5' } }),
  'tests/package.json': JSON.stringify({ dependencies: { pg: '8' } }),
};
const problems = (path: string, text: string): string[] =>
  boundaries.check(repoOf({ ...house, [path]: text })).map(({ path: at, line, message }) => `${at}:${line} ${message}`);

describe('allows', () => {
  test.each([
    [
      'a package permitted by the import table',
      'packages/env/src/a.ts',
      "import { assert } from '@quorate/patterns/base';",
    ],
    [
      'the root entry point of a package that exports one',
      'packages/cluster/src/a.ts',
      "import type { Env } from '@quorate/env';",
    ],
    ['a file of the same package', 'packages/patterns/src/time/a.ts', "import { assert } from '../base/assert.ts';"],
    ['a declared dependency', 'packages/cluster/src/a.ts', "import BTree from 'sorted-btree';"],
    ['node: imports in Node.js-specific code', 'packages/env/src/node/a.ts', "import fs from 'node:fs';"],
    ['node: in tests of pure packages', 'packages/patterns/src/a.test.ts', "import fs from 'node:fs';"],
    ['sim in tests of drivers', 'packages/cluster/src/a.test.ts', "import { x } from '@quorate/sim/check';"],
    [
      'development dependencies of the root in tests',
      'packages/patterns/src/a.test.ts',
      "import { test } from 'vitest';",
    ],
    ['a dependency that is bundled into a page', 'packages/lab/src/page/a.tsx', "import { render } from 'preact';"],
    ['dependencies of the tests', 'tests/a.test.ts', "import 'pg'; import '@quorate/sim/check';"],
    ['any file of a package in a tool', 'tools/a.js', "import '../packages/patterns/src/base/assert.ts';"],
    ['a dependency declared by an example', 'examples/toys/main.mjs', "import 'express';"],
    [
      'import statements inside comments and strings',
      'packages/patterns/src/a.ts',
      "// import 'node:fs'\nexport const a = `import 'node:fs'`;",
    ],
  ])('%s', (_name, path, text) => expect(problems(path, text)).toEqual([]));
});

describe('rejects', () => {
  test.each([
    [
      'a package not permitted by the import table',
      'packages/patterns/src/a.ts',
      "import '@quorate/env';",
      'patterns may not import env (it may: nothing)',
    ],
    [
      'sim in published drivers',
      'packages/cluster/src/a.ts',
      "import '@quorate/sim/check';",
      'cluster may not import sim (it may: patterns, env)',
    ],
    [
      'a type import from a forbidden package',
      'packages/patterns/src/a.ts',
      "import type { Env } from '@quorate/env';",
      'may not import env',
    ],
    [
      'a re-export from a forbidden package',
      'packages/patterns/src/a.ts',
      "export { x } from '@quorate/env';",
      'may not import env',
    ],
    [
      'a dynamic import of a forbidden package',
      'packages/patterns/src/a.ts',
      "await import('@quorate/env');",
      'may not import env',
    ],
    [
      'an import type expression for a forbidden package',
      'packages/patterns/src/a.ts',
      "type E = import('@quorate/env').Env;",
      'may not import env',
    ],
    [
      'a relative path into another package',
      'packages/env/src/a.ts',
      "import '../../patterns/src/base/assert.ts';",
      'import other packages by name',
    ],
    [
      'a relative path from tests into a package',
      'tests/a.test.ts',
      "import '../packages/env/src/index.ts';",
      'import other packages by name',
    ],
    [
      'a path that bypasses the exports',
      'packages/env/src/a.ts',
      "import '@quorate/patterns/src/base/assert.ts';",
      'does not export',
    ],
    [
      'a file that is not an export',
      'packages/env/src/a.ts',
      "import '@quorate/patterns/base/assert';",
      'does not export (there is no packages/patterns/src/base/assert/index.ts)',
    ],
    [
      'a root that is not exported',
      'packages/env/src/a.ts',
      "import '@quorate/patterns';",
      'imports the root of patterns, which that package does not export',
    ],
    [
      'a package importing itself by name',
      'packages/env/src/a.ts',
      "import '@quorate/env';",
      'imports its own package by name',
    ],
    [
      'a dependency in a package that must have none',
      'packages/env/src/a.ts',
      "import 'sorted-btree';",
      'imports sorted-btree, but patterns, env, in-process, sim have no dependencies',
    ],
    [
      'an undeclared dependency',
      'packages/cluster/src/a.ts',
      "import 'lodash/x';",
      'imports lodash, which package.json does not declare',
    ],
    [
      'a development dependency in published code',
      'packages/cluster/src/a.ts',
      "import 'vitest';",
      'imports vitest, which',
    ],
    [
      'a workspace package in an example',
      'examples/toys/main.mjs',
      "import '@quorate/env';",
      'imports @quorate/env: an example must run',
    ],
    [
      'an undeclared dependency of the tests',
      'tests/a.test.ts',
      "import 'lodash';",
      'which tests/package.json does not declare',
    ],
    [
      'anything but quorate in an example',
      'examples/toys/main.mjs',
      "import 'vitest';",
      'imports vitest: an example must run with nothing installed but quorate',
    ],
    [
      'node: in pure code',
      'packages/patterns/src/a.ts',
      "import fs from 'node:fs';",
      'imports node:fs, but this package must run without Node.js',
    ],
    [
      'node: in env outside of its node folder',
      'packages/env/src/a.ts',
      "import fs from 'node:fs';",
      'imports node:fs',
    ],
    ['a builtin without node:', 'tests/a.test.ts', "import 'fs';", 'write node:fs'],
    ['a missing file', 'packages/env/src/a.ts', "import './b';", 'imports ./b, which does not exist'],
    [
      'a package missing from the import table',
      'packages/fresh/src/a.ts',
      "import '@quorate/env';",
      'not in the table',
    ],
  ])('%s', (_name, path, text, message) => {
    const found = problems(path, `\n${text}`);
    expect(found).toHaveLength(1);
    expect(found[0]).toContain(`${path}:2 `);
    expect(found[0]).toContain(message);
  });
});
