import { expect, test } from 'vitest';
import { check } from './check.ts';
import { EXAMPLE } from './example.ts';

const KEYS = `{:process 0, :type :invoke, :f :put, :key "k", :value "a"}
{:process 0, :type :ok, :f :put, :key "k", :value "a"}
{:process 1, :type :invoke, :f :get, :key "k", :value nil}
{:process 1, :type :ok, :f :get, :key "k", :value "a"}`;

test('the example is rejected for its stale read', () => {
  expect(check(EXAMPLE)).toMatchObject({ verdict: 'illegal', of: 'a register', refused: 'read → 1 of client 3' });
});

test('the model is detected from the history', () => {
  expect(check(KEYS)).toMatchObject({ verdict: 'linearizable', of: 'a key-value store', operations: 2 });
});

test('a malformed line is reported with its number and text', () => {
  expect(() => check(KEYS.replace(':ok, :f :get, :key "k"', ':ok, :f :get, :key "k'))).toThrow(
    /^line 4: column \d+: expected .*\n\{:process 1, :type :ok/,
  );
  expect(() => check(KEYS.replaceAll(':get', ':dequeue'))).toThrow(
    /^line 3: :dequeue is not a key-value operation: expected :get, :put or :append/,
  );
  expect(() => check('')).toThrow('the file contains no operations');
});

test('progress is reported', () => {
  const events: unknown[] = [];
  check(KEYS, (progress) => events.push(progress));
  expect(events).toEqual([{ operations: 2, steps: 2, parts: 1, decided: 1 }]);
});
