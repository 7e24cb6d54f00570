/**
 * `node tools/check/complete-lockfile.js` adds missing optional platform packages to the lock file. npm omits those
 * that its registry lacks, and `npm ci` then rejects the lock file. The added entries have no integrity hash, because
 * nothing is downloaded.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { completed } from './lockfile.js';

const file = join(fileURLToPath(new URL('../..', import.meta.url)), 'package-lock.json');
const lock = JSON.parse(readFileSync(file, 'utf8'));
const complete = completed(lock);
writeFileSync(file, `${JSON.stringify(complete, null, 2)}\n`);
process.stdout.write(`${Object.keys(complete.packages).length - Object.keys(lock.packages).length} packages added\n`);
