import { describe, expect, test } from 'vitest';
import { keyIn, table } from './bench.fixture.ts';
import { CellGate, CellTable, keyUnit, PINS_MAX, planBuckets } from './index.ts';

describe('a cell table', () => {
  test('maps keys to cells by bucket or pin', () => {
    const key = keyIn(0);
    const pinned = table.move(keyUnit(key), 'c').move('#1', 'b');
    expect([pinned.homeOf(key), pinned.homeOf(keyIn(1)), pinned.homeOf(keyIn(2))]).toEqual([
      { cell: 'c', since: 2 },
      { cell: 'b', since: 3 },
      { cell: 'b', since: 1 },
    ]);
    expect([pinned.epoch, pinned.unitOf(key), pinned.unitOf(keyIn(1)), [...pinned.cells]]).toEqual([
      3,
      `=${key}`,
      '#1',
      ['a', 'b', 'c'],
    ]);
    expect([table.epoch, table.homeOf(key).cell]).toEqual([1, 'a']);
  });
  test('survives being stored', () => {
    const stored = table.move(keyUnit('x'), 'c').move('#3', 'a');
    expect(CellTable.restore(JSON.parse(JSON.stringify(stored.data))).data).toEqual(stored.data);
  });
  test('unpins a key only in the cell of its bucket', () => {
    const key = keyIn(0);
    const away = table.move(keyUnit(key), 'b');
    expect(() => away.unpin(key)).toThrow(/must be moved to a/);
    const home = away.move(keyUnit(key), 'a').unpin(key);
    expect([home.pins, home.unitOf(key), home.epoch]).toEqual([[], '#0', 4]);
  });
  test('limits the number of pins, and still moves pinned keys at the limit', () => {
    const pins = Array.from({ length: PINS_MAX }, (_, i) => [`p${i}`, { cell: 'c', since: 1 }] as const);
    const full = CellTable.restore({ ...table.data, pins });
    expect(full.move(keyUnit('p0'), 'b').homeOf('p0').cell).toBe('b');
    expect(() => full.move(keyUnit('one more'), 'b')).toThrow(/at most 10000 pins/);
    expect(() => CellTable.restore({ ...table.data, pins: [...pins, ['x', { cell: 'c', since: 1 }]] })).toThrow(
      /at most/,
    );
  });
  test('rejects invalid tables and units', () => {
    expect(() => CellTable.of([])).toThrow(/1 to 65536/);
    expect(() => CellTable.of(Array<string>(65_537).fill('a'))).toThrow(/1 to 65536/);
    expect(() => table.move('#4', 'a')).toThrow(/no bucket #4/);
  });
});

describe('a plan of buckets', () => {
  test('uses the fewest moves that give each cell its share', () => {
    const plan = planBuckets(
      table,
      ['a', 'b', 'c', 'd'].map((id) => ({ id })),
    );
    if (plan.kind !== 'moves') throw new Error(plan.kind);
    expect(plan.moves.map(({ from, to }) => `${from}${to}`).sort()).toEqual(['ac', 'bd'].sort());
  });
  test('empties unlisted cells, and plans no moves when balanced', () => {
    const plan = planBuckets(table, [{ id: 'b' }]);
    expect(plan).toMatchObject({ kind: 'moves', moves: [{ unit: '#0', from: 'a', to: 'b' }, { unit: '#1' }] });
    expect(planBuckets(table, [{ id: 'a' }, { id: 'b' }])).toEqual({ kind: 'moves', moves: [] });
  });
  test('reports cells that would exceed bucketsMax', () => {
    expect(
      planBuckets(table, [
        { id: 'a', bucketsMax: 1 },
        { id: 'b', bucketsMax: 3 },
      ]),
    ).toEqual({
      kind: 'too-few-cells',
      cells: ['a'],
    });
    expect(
      planBuckets(table, [
        { id: 'a', bucketsMax: 1 },
        { id: 'b', weight: 3, bucketsMax: 3 },
      ]),
    ).toMatchObject({
      kind: 'moves',
      moves: [{ from: 'a', to: 'b' }],
    });
  });
});

test('homeOfUnit rejects a malformed unit', () => {
  const table = CellTable.of(['a', 'b', 'c', 'd', 'e', 'f']);
  for (const unit of ['', '#', 'x5', '5', '# 5', '#5.0', '#6', '#-1'])
    expect(() => table.homeOfUnit(unit)).toThrow(`there is no bucket ${unit}`);
  expect(table.homeOfUnit('#5').cell).toBe('f');
});

test('routers and cells treat a numeric key like its decimal string', () => {
  const tenant = 7 as unknown as string;
  const pinned = CellTable.of(['a', 'a']).move(keyUnit(tenant), 'b');
  expect([pinned.homeOf(tenant).cell, pinned.unitOf(tenant)]).toEqual(['b', '=7']);
  const gate = CellGate.first('a', CellTable.of(['a', 'a']));
  gate.step({ kind: 'fence', unit: '=7', move: 1, to: 'b' }, []);
  expect(gate.admit({ key: tenant, epoch: 2 }).kind).toBe('ask');
  expect(pinned.unpin.bind(pinned, tenant)).toThrow(/must be moved to a/);
  expect(() => CellTable.restore({ ...pinned.data, epoch: Number.NaN })).toThrow('epoch must be a whole number');
});
