import { expect, test } from 'vitest';
import { type Finish, FinishHistory, STEP_MS, STEPS, windowStartMs } from './finish-history.ts';

/** The start of a step. */
const T = 1000 * STEP_MS;

const everySecond = (fromMs: number, toMs: number): Finish[] =>
  Array.from({ length: (toMs - fromMs) / 1000 }, (_, i) => ({ atMs: fromMs + i * 1000, waitMs: i + 1 }));

test('samples that overlap count each job once', () => {
  const history = new FinishHistory();
  history.add(everySecond(T, T + 10_000), T, T + 10_000);
  history.add(everySecond(T, T + STEP_MS), T, T + STEP_MS);
  history.add(everySecond(T, T + 5000), T, T + 5000);
  expect(history.rates(T + STEP_MS).slice(-3)).toEqual([null, 60, null]);
});

test('a sample of part of a step gives the rate of the whole step', () => {
  const history = new FinishHistory();
  history.add(everySecond(T + 12_000, T + STEP_MS), T + 12_000, T + STEP_MS);
  expect(history.rates(T + STEP_MS).at(-2)).toBe(60);
});

test('one job at the start of the current step is not shown as a burst', () => {
  const history = new FinishHistory();
  history.add([{ atMs: T, waitMs: 0 }], 0, T + 1);
  expect(history.rates(T + 1)).toEqual([...Array(STEPS - 1).fill(0), 60_000 / STEP_MS]);
});

test('quantiles of the waits leave out retried jobs', () => {
  const history = new FinishHistory();
  history.add([{ atMs: T, waitMs: undefined }, ...everySecond(T, T + 9000)], T, T + 9000);
  expect([0.5, 0.95].map((quantile) => history.waitsMs(T, quantile).at(-1))).toEqual([5, 9]);
});

test('steps that have left the chart are forgotten', () => {
  const history = new FinishHistory();
  history.add(everySecond(T, T + 9000), T, T + 9000);
  const later = T + 2 * STEPS * STEP_MS + 1;
  expect(history.wantedFromMs(later)).toBe(windowStartMs(later));
  history.add([], 0, later);
  expect(history.rates(T)).toEqual(Array(STEPS).fill(null));
});
