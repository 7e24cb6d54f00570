import { expect, test } from 'vitest';
import { memory } from '../../backends/memory/index.ts';
import { attach } from '../../runtime/attach.ts';
import { historyIn } from '../queue-jobs/new-jobs.ts';
import { JobHistory } from './history.ts';

const { values } = attach(memory(), 'test');
const STORED = '{"attemptsMax":3,"worker":"web-1:17"}';

test('the worker is stored with the first change, and causes no write by itself', () => {
  const history = new JobHistory(values, { attemptsMax: 3 }, 'web-1:17');
  expect(history.unsaved).toBeUndefined();
  history.recordWorker();
  expect(history.unsaved).toBe(STORED);
});

test('a later attempt replaces the stored worker, or removes it if its own has no name', () => {
  const after = (worker?: string): string | undefined =>
    new JobHistory(values, historyIn(values, STORED), worker).unsaved;
  expect([after('web-1:17'), after('web-2:9'), after()]).toEqual([
    undefined,
    '{"attemptsMax":3,"worker":"web-2:9"}',
    '{"attemptsMax":3}',
  ]);
});
