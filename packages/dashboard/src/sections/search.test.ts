import { memory } from '@quorate/engines/memory';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DashboardApi } from '../api.ts';
import type { Shared } from '../section.ts';
import { allSections } from './all.ts';

const search = async (shared: Shared): Promise<string> =>
  JSON.stringify(await new DashboardApi(shared).view({ section: 'search', search: 'order-7' }));

test('every section can be searched, and says for what', () => {
  expect(allSections().filter(({ find, searches }) => find === undefined || searches?.covered === undefined)).toEqual(
    [],
  );
});

test('a search whose requests fail names what it has not searched, without the error', async () => {
  await using shared = memory() as Shared;
  expect(await search(shared)).toContain('No match in what was searched');
  vi.spyOn(shared.backend.queues!, 'names').mockRejectedValue(new Error('cannot reach postgres://app:secret@db'));
  const text = await search(shared);
  expect(text).toMatch(/Not searched: Queues, Workflows.* \(the request failed\).*The search is incomplete/);
  expect(text).not.toMatch(/secret|No match/);
});

test('a search that gets no response still shows what it has found', async () => {
  await using shared = memory() as Shared;
  await shared.queue('emails').add(1, { id: 'order-7' });
  const asked = Promise.withResolvers<void>();
  vi.spyOn(shared.admin, 'streamNames').mockImplementation(() => new Promise(() => asked.resolve()));
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const searching = search(shared);
  await asked.promise;
  await vi.advanceTimersByTimeAsync(8000);
  vi.useRealTimers();
  expect(await searching).toMatch(/Not searched: Streams, Sagas.* \(no response in time\).*"job":"order-7"/);
});
