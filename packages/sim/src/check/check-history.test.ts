import { describe, expect, test } from 'vitest';
import { type CheckProgress, checkHistory } from './check-history.ts';
import { kvHistory, withOneFalseRead } from './kv-history.fixture.ts';
import { ILLEGAL, type Model } from './model.ts';
import { kvModel } from './models/kv.ts';
import { type RegisterInput, type RegisterOutput, registerModel } from './models/register.ts';
import type { Operation } from './operation.ts';
import { storeHistory, storeModel } from './store-history.fixture.ts';

type RegisterOperation = Operation<RegisterInput, RegisterOutput>;
const write = (value: number, call: number, end: number): RegisterOperation => ({
  client: 0,
  input: { kind: 'write', value },
  output: end === Infinity ? undefined : { kind: 'written' },
  call,
  return: end,
});
const read = (value: number | undefined, call: number, end: number): RegisterOperation => ({
  client: 1,
  input: { kind: 'read' },
  output: { kind: 'read', value },
  call,
  return: end,
});
const verdict = (...history: RegisterOperation[]) => checkHistory(history, registerModel).verdict;

describe('a history is linearizable when', () => {
  test('it is empty', () => expect(verdict()).toBe('linearizable'));
  test('a read between a write’s call and return sees the old value', () =>
    expect(verdict(write(1, 1, 9), read(undefined, 2, 3))).toBe('linearizable'));
  test('a read between a write’s call and return sees the new value', () =>
    expect(verdict(write(1, 1, 9), read(1, 2, 3))).toBe('linearizable'));
  test('a write that never returned is seen long afterwards', () =>
    expect(verdict(write(1, 1, Infinity), read(undefined, 2, 3), read(1, 1000, 1001))).toBe('linearizable'));
  test('a write that never returned is never seen', () =>
    expect(verdict(write(1, 1, Infinity), read(undefined, 1000, 1001))).toBe('linearizable'));
  test('a return and a call at the same time are taken as concurrent', () =>
    expect(verdict(write(1, 1, 2), read(undefined, 2, 3))).toBe('linearizable'));
});

describe('a history is illegal when', () => {
  test('a read after a write does not see it', () =>
    expect(verdict(write(1, 1, 2), read(undefined, 3, 4))).toBe('illegal'));
  test('a read sees a write that was called after it', () =>
    expect(verdict(read(1, 1, 2), write(1, 3, 4))).toBe('illegal'));
  test('a value comes back after it was replaced', () =>
    expect(verdict(write(1, 1, 2), write(2, 3, 9), read(2, 4, 5), read(1, 6, 7))).toBe('illegal'));
  test('a write that never returned is seen, and then not', () =>
    expect(verdict(write(1, 1, Infinity), read(1, 2, 3), read(undefined, 4, 5))).toBe('illegal'));
});

test('reports the rejected operation and the order before it', () => {
  const history = [write(1, 1, 2), write(2, 3, 9), read(2, 4, 5), read(1, 6, 7), read(2, 10, 11)];
  const [part] = checkHistory(history, registerModel).parts;
  expect(part).toMatchObject({ name: 'all operations', verdict: 'illegal', longest: [0, 1, 2], refused: 3 });
});

test('throws if an operation returns before it is called', () => {
  expect(() => verdict(write(1, 5, 2))).toThrow(
    'operation 0 of the history: expected numbers with call ≤ return, got 5 and 2',
  );
});

test('rejects a partition that omits an operation', () => {
  const forgetful = { ...kvModel, partition: () => [{ name: 'a', operations: [0] }] };
  expect(() => checkHistory(kvHistory({ seed: 1, clients: 2, operations: 3, keys: 1 }), forgetful)).toThrow(
    'model kv: partition() must put each of the 3 operations into exactly one part',
  );
});

/** Twelve concurrent appends and a read that no order explains, which forces an exhaustive search. */
const hopeless = (client: number, key: string): Parameters<typeof checkHistory<KvIn, KvOut, string>>[0][number][] => [
  ...Array.from({ length: 12 }, (_, i) => ({
    client: client + i,
    input: { kind: 'append' as const, key, value: String.fromCharCode(97 + i) },
    output: { kind: 'done' as const },
    call: 0,
    return: 100,
  })),
  { client, input: { kind: 'get', key }, output: { kind: 'value', value: 'never' }, call: 200, return: 201 },
];
type KvIn = Parameters<typeof kvModel.step>[1];
type KvOut = NonNullable<Parameters<typeof kvModel.step>[2]>;

test('a check reports its progress', () => {
  const told: CheckProgress[] = [];
  const history = [...hopeless(0, 'a'), ...kvHistory({ seed: 1, clients: 2, operations: 9, keys: 1 })];
  checkHistory(history, kvModel, { stepsMax: 10_000, onProgress: (progress) => told.push(progress) });
  expect(told[0]).toMatchObject({ parts: 2, decided: 0 });
  expect(told.at(-1)).toEqual({ steps: 10_000, parts: 2, decided: 1 });
});

describe('the verdict is unknown', () => {
  test('when the caller stops the check', () => {
    let asked = 0;
    const result = checkHistory(hopeless(0, 'a'), kvModel, { stop: () => ++asked > 3 });
    expect(result.verdict).toBe('unknown');
    expect(result.steps).toBeGreaterThan(1000);
  });
  test('when it is stopped before it began', () => {
    expect(checkHistory([write(1, 1, 2)], registerModel, { stop: () => true }).verdict).toBe('unknown');
  });
  test('when the step limit is reached', () => {
    const result = checkHistory(hopeless(0, 'a'), kvModel, { stepsMax: 10_000 });
    expect(result.verdict).toBe('unknown');
    expect(result.steps).toBe(10_000);
  });
  test('when the memory limit is reached', () => {
    expect(checkHistory(hopeless(0, 'a'), kvModel, { bytesMax: 4_000_000 }).verdict).toBe('unknown');
  });
  test('when one part is unknown and the others are linearizable', () => {
    const good = { ...hopeless(50, 'b')[0]!, call: 1, return: 2 };
    const result = checkHistory([...hopeless(0, 'a'), good], kvModel, { stepsMax: 20_000 });
    expect(result.parts.map((part) => part.verdict)).toEqual(['unknown', 'linearizable']);
    expect(result.verdict).toBe('unknown');
  });
});

test('a violation in one part is found even if an earlier part is intractable', () => {
  const bad = { ...hopeless(50, 'b')[12]!, call: 1, return: 2 };
  const result = checkHistory([...hopeless(0, 'a'), ...hopeless(20, 'c'), bad], kvModel);
  expect(result.verdict).toBe('illegal');
  expect(result.parts.map((part) => part.verdict)).toEqual(['unknown', 'unknown', 'illegal']);
  expect(result.steps).toBeLessThan(20_000);
});

describe('histories that are linearizable by construction', () => {
  test.each([1, 2, 3, 4, 5])('are accepted, and rejected once one read is falsified (seed %i)', (seed) => {
    const history = kvHistory({ seed, clients: 12, operations: 1200, keys: 4, unansweredOneIn: 100 });
    expect(checkHistory(history, kvModel).verdict).toBe('linearizable');
    expect(checkHistory(withOneFalseRead(history, 20 * seed), kvModel).verdict).toBe('illegal');
  });

  test('need only linear memory for a hundred thousand operations in one part', () => {
    const history = kvHistory({ seed: 1, clients: 4, operations: 100_000, keys: 1 }).map((operation) => ({
      ...operation,
      input: operation.input.kind === 'append' ? { ...operation.input, kind: 'put' as const } : operation.input,
      output: undefined,
    }));
    const result = checkHistory(history, kvModel, { bytesMax: 64 << 20 });
    expect(result.verdict).toBe('linearizable');
  });
});

describe('responses with revisions, plus evidence about pending operations,', () => {
  const history = storeHistory({ seed: 1, clients: 10, operations: 5000, unansweredOneIn: 20, evidence: true });
  test('fix the order of writes, so the number of steps is linear', () => {
    const result = checkHistory(history, storeModel);
    expect(result.verdict).toBe('linearizable');
    expect(result.steps).toBeLessThan(100 * history.length);
  });
  test('make a violation equally cheap to find', () => {
    const reads = history.flatMap(({ output, return: end }, at) =>
      output?.values.length === 1 && end < Infinity ? [at] : [],
    );
    const changed = reads[Math.floor(reads.length / 2)]!;
    const falsified = {
      ...history[changed]!,
      output: { values: [77_777], revision: history[changed]!.output!.revision },
    };
    const result = checkHistory(history.with(changed, falsified), storeModel);
    expect(result.verdict).toBe('illegal');
    expect(result.parts[0]?.refused).toBe(changed);
    expect(result.steps).toBeLessThan(100 * history.length);
  });
  test('are rejected if they contradict other responses', () => {
    const at = history.findIndex((operation) => operation.return === Infinity && operation.input.put !== undefined);
    const { values, revision } = history[at]!.output!;
    const moved = { ...history[at]!, output: { values, revision: (revision ?? 0) + 1 } };
    expect(checkHistory(history.with(at, moved), storeModel).verdict).toBe('illegal');
  });
});

test('a model that never repeats a state hits the memory limit instead of crashing', () => {
  const counter: Model<null, true, number> = {
    name: 'counter',
    initial: 0,
    step: (state, _input, output) => (output === undefined ? state + 1 : state === -1 ? state : ILLEGAL),
    identity: (state) => state,
    describeOperation: () => 'count',
    describeState: String,
  };
  const pending = Array.from({ length: 40 }, (_, client) => ({
    client,
    input: null,
    output: undefined,
    call: client,
    return: Infinity,
  }));
  const last = { client: 99, input: null, output: true as const, call: 100, return: 101 };
  expect(checkHistory([...pending, last], counter, { bytesMax: 4 << 20 }).verdict).toBe('unknown');
});
