import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { exportOf, ROOT, subpaths } from './entries.js';

test('package.json lists every subpath by name, and nothing else', () => {
  const { exports } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  expect(exports).toEqual({
    '.': expect.any(Object),
    './package.json': './package.json',
    ...Object.fromEntries(Object.keys(subpaths()).map((name) => [`./${name}`, exportOf(name)])),
  });
});
