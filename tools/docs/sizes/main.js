/**
 * `npm run sizes` measures the browser bundle size of each export of `@quorate/patterns` and `@quorate/in-process`, and
 * writes bench/tables/sizes.md. With `--check` it writes nothing, and exits with status 1 if the table is out of date.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { openRepo } from '../../check/repo.js';
import { measure } from './measure.js';
import { problemsWith, tableOf } from './table.js';

const { values } = parseArgs({ options: { check: { type: 'boolean' } } });
const root = fileURLToPath(new URL('../../..', import.meta.url));
const file = new URL('../../../bench/tables/sizes.md', import.meta.url);

const specifiers = openRepo(root).paths.flatMap((path) => {
  const found = /^packages\/(patterns|in-process)\/src\/(.+)\/index\.ts$/.exec(path);
  return found === null ? [] : [`@quorate/${found[1]}/${found[2]}`];
});
const measured = [];
for (const specifier of specifiers) measured.push(await measure(specifier));
const count = measured.reduce((sum, each) => sum + each.exports.size, 0);

if (values.check) {
  const problems = problemsWith(readFileSync(file, 'utf8'), measured);
  for (const message of problems) process.stdout.write(`${message}\n`);
  if (problems.length > 0)
    process.stdout.write(
      'If an export pulls in code that it does not need, fix that. If the change is intended, run npm run sizes.\n',
    );
  process.stdout.write(
    `${count} exports of ${measured.length} subpaths, ${problems.length} differ from bench/tables/sizes.md\n`,
  );
  process.exitCode = problems.length === 0 ? 0 : 1;
} else {
  writeFileSync(file, tableOf(measured));
  process.stdout.write(`${count} exports of ${measured.length} subpaths measured\n`);
}
