import { fileURLToPath } from 'node:url';
import * as ready from '@quorate/ready';
import { expect, test } from 'vitest';
import { openRepo } from '../../tools/check/repo.js';
import { examplesIn } from '../../tools/docs/readme-examples.js';

const PAGE = 'docs/start/recipes.md';
const examples = examplesIn(PAGE, openRepo(fileURLToPath(new URL('../..', import.meta.url))).text(PAGE));
const [importing, rest] = [/^import \{ .+ \} from 'quorate';$/, /\S/];

// That each runs, has no type errors, and gives what it says, is seen with all examples of the manual: tools/docs/readme-examples.integration.test.ts.
test.each(examples.map((example) => [`${PAGE}:${example.line}`, example.code.split('\n')] as const))(
  '%s takes one import and at most five lines',
  (_place, [first = '', ...lines]) => {
    expect(first).toMatch(importing);
    expect(lines.filter((line) => rest.test(line)).length).toBeLessThanOrEqual(5);
    expect(lines.filter((line) => /^import\b/.test(line))).toEqual([]);
  },
);

test('the page shows every form that there is', () => {
  const shown = examples.flatMap(({ code }) => /^import \{ (\w+)/.exec(code)?.[1] ?? []);
  const forms = Object.keys(ready).filter((name) => !/^[A-Z]/.test(name));
  expect(forms.filter((name) => !shown.includes(name))).toEqual([]);
  expect(new Set(shown).size).toBeGreaterThanOrEqual(30);
});
