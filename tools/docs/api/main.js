/**
 * `npm run api` writes the list of exported names. With `--check` it only prints the differences, and
 * exits with status 1 if there are any.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ROOT } from '../../build/entries.js';
import { openRepo } from '../../check/repo.js';
import { differenceOf, LIST, listOf } from './exported-names.js';
import { publicApi } from './public-api.js';

const { values } = parseArgs({ options: { check: { type: 'boolean' } } });
const repo = openRepo(ROOT);
const api = publicApi(repo);
const list = listOf(api);
const changes = differenceOf(repo.text(LIST), list);
for (const line of changes) process.stdout.write(`${line}\n`);

if (!values.check) {
  writeFileSync(join(ROOT, LIST), list);
} else if (changes.length > 0) {
  process.stdout.write(`The exports differ from ${LIST}. If that is intended, run npm run api.\n`);
  process.exitCode = 1;
}
const names = new Set(api.flatMap(({ exported }) => exported.map(({ name }) => name)));
process.stdout.write(`${api.length} entry points, ${names.size} names, ${changes.length} changes\n`);
