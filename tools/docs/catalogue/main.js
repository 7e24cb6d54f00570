/**
 * `npm run catalogue` updates the "Used in" column of the pattern catalogue. Given the path of another checkout, it
 * only counts the patterns in use there.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { openRepo } from '../../check/repo.js';
import { countOf, rowsInUse, withColumn } from './column.js';
import { CATALOGUE } from './rows.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const file = new URL(`../../../${CATALOGUE}`, import.meta.url);
const other = process.argv[2];

const text = readFileSync(file, 'utf8');
const rows = rowsInUse(openRepo(other ?? root), text);
if (other === undefined) writeFileSync(file, withColumn(text, rows));
process.stdout.write(`${countOf(rows)} of ${CATALOGUE} are used by production code\n`);
