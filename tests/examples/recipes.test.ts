import { fileURLToPath } from 'node:url';
import * as ready from '@quorate/in-process';
import * as published from 'quorate';
import { expect, test } from 'vitest';
import { openRepo } from '../../tools/check/repo.js';
import { examplesIn } from '../../tools/docs/readme-examples.js';

const PAGE = 'examples/recipes.md';
const examples = examplesIn(PAGE, openRepo(fileURLToPath(new URL('../..', import.meta.url))).text(PAGE));
const [importing, rest] = [/^import \{ .+ \} from 'quorate';$/, /\S/];

// readme-examples.integration.test.ts runs and type-checks each recipe. This test checks only its length.
test.each(examples.map((example) => [`${PAGE}:${example.line}`, example.code.split('\n')] as const))(
  '%s has one import and at most five further lines',
  (_place, [first = '', ...lines]) => {
    expect(first).toMatch(importing);
    expect(lines.filter((line) => rest.test(line)).length).toBeLessThanOrEqual(5);
    expect(lines.filter((line) => /^import\b/.test(line))).toEqual([]);
  },
);

test('the page has a recipe for every exported function', () => {
  const shown = examples.flatMap(({ code }) => /^import \{ (\w+)/.exec(code)?.[1] ?? []);
  const helpers = Object.entries(ready).filter(([name]) => name in published && !/^[A-Z]/.test(name));
  expect(helpers.map(([name]) => name).filter((name) => !shown.includes(name))).toEqual([]);
  expect(new Set(shown).size).toBeGreaterThanOrEqual(30);
});
