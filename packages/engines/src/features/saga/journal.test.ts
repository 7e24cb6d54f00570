import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';

test('each step runs once if a proxy sends every write twice and returns the second response', () =>
  simulated(async (shared, _env, { logs, records }) => {
    const [append, put] = [logs.append.bind(logs), records.put.bind(records)];
    logs.append = (...given) => append(...given).then(() => append(...given));
    records.put = (...given) => put(...given).then(() => put(...given));
    const run = vi.fn(() => 1);
    const steps = ['reserve', 'pay'].map((name) => ({ name, run }));
    expect(await shared.sagas('orders', steps).run('7', 0)).toMatchObject({ kind: 'completed' });
    expect(run).toHaveBeenCalledTimes(2);
    expect(await shared.openSagas()).toEqual([]);
  }, 60_000));

test('a new saga does not read back its journal, and deletes its open record with one request', () =>
  simulated(async (shared, _env, { logs, records }) => {
    const [read, put] = [vi.spyOn(logs, 'read'), vi.spyOn(records, 'put')];
    await shared.sagas('orders', [{ name: 'pay', run: () => 1 }]).run('7', 0);
    const deletions = put.mock.calls.filter(([, value]) => value === undefined);
    expect({ reads: read.mock.calls.length, deletions: deletions.length }).toEqual({ reads: 1, deletions: 1 });
    expect(await shared.openSagas()).toEqual([]);
  }, 60_000));
