import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';

test('fifty instances can each change a setting concurrently', () =>
  simulated(async (shared, env) => {
    const names = Array.from({ length: 50 }, (_, i) => `flag${i}`);
    const defaults = Object.fromEntries(names.map((name) => [name, false]));
    const all = await Promise.all(names.map(() => shared.settings('flags', defaults)));
    await Promise.all(names.map((name, i) => all[i]!.set({ [name]: true })));
    await sleep(env, 2000);
    expect(Object.values(all[0]!.values)).not.toContain(false);
  }));

test('a setting can have the name of an Object.prototype property', () =>
  simulated(async (shared) => {
    const settings = await shared.settings('odd', { constructor: null, other: 0 });
    await settings.set({ other: 1 } as never);
    expect(settings.values.constructor).toBeNull();
  }));

test.each([Promise.resolve({ on: true }), new Map([['on', true]])])('changes in %o are refused', (changes) =>
  simulated(async (shared) => {
    const settings = await shared.settings('flags', { on: false });
    await expect(settings.set(changes as never)).rejects.toThrow(changes.constructor.name);
  }),
);

test('a record that changes without a new revision is picked up', () =>
  simulated(async (shared, env, { records }) => {
    const settings = await shared.settings('prices', { discount: 0 });
    await settings.set({ discount: 50 });
    const { revision } = (await records.get('settings/prices'))!;
    vi.spyOn(records, 'get').mockResolvedValue({ revision, value: new TextEncoder().encode('{"discount":5}') });
    await sleep(env, 2000);
    expect(settings.values.discount).toBe(5);
  }));

test('such a change is not undone by a set() before the next poll', () =>
  simulated(async (shared, _env, { records }) => {
    const settings = await shared.settings('prices', { discount: 0, tax: 0 });
    await settings.set({ discount: 50 });
    const { revision } = (await records.get('settings/prices'))!;
    vi.spyOn(records, 'get').mockResolvedValue({ revision, value: new TextEncoder().encode('{"discount":5}') });
    await settings.set({ tax: 7 });
    expect(settings.values).toEqual({ discount: 5, tax: 7 });
  }));
