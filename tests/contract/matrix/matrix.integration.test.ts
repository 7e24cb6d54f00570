/** The column `arguments`, and the other checks on `memory()`. The servers run those in the long tier. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { MEMORY } from '../trial.fixture.ts';
import { verifyArguments } from './arguments.fixture.ts';
import type { Check } from './cells.fixture.ts';
import { entryPoints } from './entry-points.fixture.ts';
import { describeMatrix, MATRIX, verifyCheck } from './matrix.fixture.ts';
import { publicMethods } from './public-methods.fixture.ts';
import { QUEUE } from './scenes.fixture.ts';
import { writes } from './storage-checks.fixture.ts';
import { openSubjects } from './subjects.fixture.ts';

describe('the rule for arguments', () => {
  const stack = new AsyncDisposableStack();
  const methods = [...publicMethods(), ...entryPoints()];
  let opened: Awaited<ReturnType<typeof openSubjects>>;
  beforeAll(async () => {
    opened = await openSubjects(stack);
  });
  afterAll(() => stack.disposeAsync());

  for (const method of methods) {
    const cell = MATRIX[method.id]?.arguments;
    if (cell === undefined || cell.instead !== undefined) continue;
    test(method.id, async () => {
      if (cell.call !== undefined) return verifyArguments(method, cell, opened.tools);
      const subjects = opened.subjects[method.owner!] ?? expect.fail(`subjects.fixture.ts has no ${method.owner}`);
      for (const subject of [subjects].flat()) await verifyArguments(method, cell, opened.tools, subject);
    });
  }

  test('the check fails for a method that ignores options or an undefined filter', async () => {
    const method = methods.find(({ id }) => id === 'Queue.cancelAll')!;
    const queue = opened.tools.shared.queue('unchecked');
    const verify = (cancelAll: unknown) => verifyArguments(method, { selects: true }, opened.tools, { cancelAll });
    await expect(verify(async () => 0)).rejects.toThrow('surplus options');
    const dropsUndefined = (...all: object[]) => Reflect.apply(queue.cancelAll, queue, JSON.parse(JSON.stringify(all)));
    await expect(verify(dropsUndefined)).rejects.toThrow('is undefined');
  });
});

describeMatrix(MEMORY);

test('the check of outcomes fails for a method whose second request hides its first', async () => {
  const { outcomes } = writes(QUEUE, async (queue) => [await queue.cancel('waiting'), await queue.pause()]);
  await expect(verifyCheck(MEMORY, outcomes as Check)).rejects.toThrow('cut after request 1');
});

test('the check of namespaces fails for a method that reaches a longer name', async () => {
  const { namespaces } = writes(QUEUE, (_, shared, name) => shared.queue(`${name}.neighbour`).pause());
  await expect(verifyCheck(MEMORY, namespaces as Check)).rejects.toThrow('to deeply equal');
});
