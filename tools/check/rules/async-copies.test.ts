import { expect, test } from 'vitest';
import { repoOf } from '../repo.js';
import { asyncCopies } from './async-copies.js';

const problems = (text: string, path = 'packages/cluster/src/a.ts'): string[] =>
  asyncCopies.check(repoOf({ [path]: text })).map(({ message }) => message);

const SLEEP = 'await new Promise((resolve) => timers.at(when, resolve));';

test.each([
  [SLEEP, 'builds a sleep'],
  ['await new Promise((done) => setTimeout(done, 5));', 'builds a sleep'],
  ['const late = new Promise((done) => { timer = after(env, 5, () => done()); });', 'builds a sleep'],
  ['for (;;) { try { return await call(); } catch {} await sleep(env, 5); }', 'has its own retry loop'],
  ['while (true) { try { return await call(); } catch { await this.#pause(); } }', 'has its own retry loop'],
  ['export function withTimeout() {}', 'declares its own withTimeout'],
  ['const sleep = () => {};', 'declares its own sleep'],
  ['class KernelDriver {}', 'declares its own KernelDriver'],
])('points out %s, and says what to import', (text, what) => {
  expect(
    problems(`${text.startsWith('for') || text.startsWith('while') ? `async function f() { ${text} }` : text}`),
  ).toEqual([expect.stringMatching(new RegExp(`^${what}.*import .*from '@quorate/env/async'`))]);
});

test.each([
  "import { sleep } from '@quorate/env/async';",
  'await new Promise((resolve) => waiters.push(resolve));',
  'await new Promise((resolve, reject) => { timers.at(when, () => reject(late)); work.then(resolve); });',
  'while (isRunning) { await work(); await sleep(env, 5); }',
  'class Pauses { sleep() {} }',
])('accepts %s', (text) => {
  expect(problems(text)).toEqual([]);
});

test.each(['packages/env/src/async/time.ts', 'packages/cluster/src/a.test.ts', 'bench/a.ts'])('ignores %s', (path) => {
  expect(problems(SLEEP, path)).toEqual([]);
});
