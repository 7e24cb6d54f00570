/** Cases for records, logs, meters and the cache. */
import { sleep } from '../../runtime/async/time.ts';
import { expectCode, expectEqual, expectThat } from '../expect.ts';
import { type EngineCase, withClients } from '../subject.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (value: Uint8Array | undefined): string => new TextDecoder().decode(value);

export const storeCases: readonly EngineCase[] = [
  {
    name: 'a record write requires the current revision, and revisions are never reused',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const { records } = first!.shared.backend;
        expectEqual(await records.get('r'), undefined, 'record before the first write');
        const races = Array.from({ length: 20 }, (_, i) =>
          (i % 2 === 0 ? first! : second!).shared.backend.records.put('r', bytes(`${i}`), 0n),
        );
        const won = (await Promise.all(races)).filter(({ stored }) => stored);
        expectEqual(won.length, 1, 'successes among 20 concurrent creates');
        const { revision } = won[0]!;
        expectThat(revision > 0n, 'a revision must be greater than 0');
        expectEqual(
          await records.put('r', bytes('late'), 0n),
          { stored: false, revision },
          'result of creating an existing record',
        );
        const changed = await records.put('r', bytes('next'), revision);
        expectThat(changed.stored && changed.revision > revision, 'the revision must increase with each write');
        const next = await records.put('r', bytes('next'), changed.revision);
        expectThat(
          next.stored && next.revision > changed.revision,
          'the revision must increase even if the value is unchanged',
        );
        expectEqual(
          text((await second!.shared.backend.records.get('r'))?.value),
          'next',
          'value read by another client',
        );
        expectEqual((await records.put('r', undefined, revision)).stored, false, 'deletion with a stale revision');
        expectEqual(
          await records.put('r', undefined, next.revision),
          { stored: true, revision: 0n },
          'deletion with the current revision',
        );
        expectEqual(await records.get('r'), undefined, 'record after the deletion');
        const again = await records.put('r', bytes('again'), 0n);
        expectThat(again.revision > next.revision, 'the revision must keep increasing after a deletion');
        expectEqual(
          (await records.put('r', bytes('stale'), revision)).stored,
          false,
          'write with a revision from before the deletion',
        );
      }),
  },
  {
    name: 'records are listed by key prefix, whatever characters the keys contain',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { records } = client!.shared.backend;
        const keys = ['l%', 'l%/a', 'l%/b', 'l%_', 'l%é', 'l%\uffff', 'l%🎈'];
        for (const key of ['l', 'lx', 'm', ...keys.toReversed()]) await records.put(key, bytes(key), 0n);
        expectEqual(
          (await records.list('l%')).map(({ key }) => key),
          keys,
          'keys',
        );
        const [only] = await records.list('l%🎈');
        expectEqual(only?.revision, (await records.get('l%🎈'))?.revision, 'revision in the listing');
        const page = (await records.list('l%', { from: 'l%/b', limit: 2 })).map(({ key }) => key);
        expectEqual(page, page.length === keys.length ? keys : ['l%/b', 'l%_'], 'keys of a page');
        if (records.getEach === undefined) return;
        expectEqual(
          (await records.getEach(['l%🎈', 'l%?', 'l', 'l%🎈'])).map((record) => record && text(record.value)),
          ['l%🎈', undefined, 'l', 'l%🎈'],
          'records read together',
        );
      }),
  },
  {
    name: 'watch() reports existing records and then every change',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const { records } = first!.shared.backend;
        if (records.watch === undefined) return;
        const { revision } = await records.put('w/a', bytes('1'), 0n);
        const controller = new AbortController();
        const told: { key: string; revision: bigint | undefined }[] = [];
        const watching = (async () => {
          for await (const change of records.watch!('w/', controller.signal)) told.push(change);
        })();
        const until = async (count: number): Promise<void> => {
          while (told.length < count) await sleep(subject.env, 10);
        };
        await until(1);
        const write = second!.shared.backend.records;
        await write.put('other', bytes('x'), 0n);
        const b = await write.put('w/b', bytes('2'), 0n);
        await until(2);
        first!.link.set('cut');
        const a = await write.put('w/a', bytes('3'), revision);
        await write.put('w/b', undefined, b.revision);
        first!.link.set('pass');
        await until(4);
        controller.abort();
        await watching;
        const last = [
          { key: 'w/a', revision: a.revision },
          { key: 'w/b', revision: undefined },
        ];
        expectEqual(
          told,
          [{ key: 'w/a', revision }, { key: 'w/b', revision: b.revision }, ...last],
          'reported changes',
        );
      }),
  },
  {
    name: 'a log accepts each position once and allows no gaps',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const { logs } = first!.shared.backend;
        expectEqual(await logs.append('log', 1n, bytes('early')), false, 'append at position 1 of an empty log');
        for (let position = 0n; position < 5n; position += 1n) {
          const both = [first!, second!].map(({ shared }) =>
            shared.backend.logs.append('log', position, bytes(`${position}`)),
          );
          expectEqual(
            (await Promise.all(both)).filter(Boolean).length,
            1,
            `successful appends at position ${position}`,
          );
        }
        expectEqual((await logs.read('log', 1n, 3)).map(text), ['1', '2', '3'], 'three entries from position 1');
        expectEqual(
          (await logs.read('log', 3n, Number.MAX_SAFE_INTEGER)).map(text),
          ['3', '4'],
          'all entries from position 3',
        );
        expectEqual((await logs.read('log', 5n, 3)).length, 0, 'entries past the end');
        expectEqual((await logs.read('another log', 0n, 3)).length, 0, 'entries of an unused log');
        await logs.append('log 2', 0n, bytes('stays'));
        if (logs.readEach !== undefined)
          expectEqual(
            (await logs.readEach(['log 2', 'another log', 'log'], 3)).map((entries) => entries.map(text)),
            [['stays'], [], ['0', '1', '2']],
            'logs read together',
          );
        const former = { name: 'log', token: 1n };
        await expectCode(() => logs.remove('log', former), 'lease-lost', 'removal under a lease that was never held');
        await first!.shared.lock('log').run(async () => {
          await expectCode(() => logs.remove('log', { name: 'log', token: 0n }), 'lease-lost', 'removal with token 0');
        });
        await logs.remove('log');
        expectEqual((await logs.read('log', 0n, 9)).length, 0, 'entries after the removal');
        expectEqual(await logs.append('log', 0n, bytes('anew')), true, 'append at position 0 after the removal');
        await logs.remove('never there');
        expectEqual((await logs.read('log 2', 0n, 9)).length, 1, 'entries of another log');
      }),
  },
  {
    name: 'a meter admits the burst and then the rate, across all clients',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const limit = { perSecond: 10, burst: 5 };
        const before = subject.env.clock.monotonic();
        let spent = 0;
        let tookMs = 0;
        // A busy machine may make only a few calls in 1.5 s, so also continue until the burst is used up.
        while (tookMs < 1500 || spent <= 5) {
          for (const { shared } of [first!, second!]) {
            const { meters } = shared.backend;
            if (meters === undefined) return;
            const { waitMs } = await meters.consume('meter', 1, limit);
            if (waitMs === 0) spent += 1;
            else
              expectThat(waitMs > 0 && waitMs <= 101, `the wait for one unit must be at most 100 ms, got ${waitMs} ms`);
          }
          await sleep(subject.env, 10);
          tookMs = subject.env.clock.monotonic() - before;
        }
        // The number of calls depends on the machine, so only the upper bound is checked.
        expectThat(spent <= 6 + tookMs / 100, `${spent} units were admitted in ${tookMs} ms, which exceeds the limit`);
        const { waitMs } = await first!.shared.backend.meters!.consume('another meter', 5, limit);
        expectEqual(waitMs, 0, 'wait on an unused meter');
      }),
  },
  {
    name: 'a cached value is loaded once for all clients, and again when it is stale',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        let loads = 0;
        const load = async (key: string): Promise<string> => {
          loads += 1;
          const value = `${key}${loads}`;
          await sleep(subject.env, 100);
          return value;
        };
        const options = { freshMs: subject.ttlMs };
        const caches = [first!, second!].map(({ shared }) => shared.cache('stores', load, options));
        const all = (): Promise<string[]> => Promise.all([...caches, ...caches].map((cache) => cache.get('a')));
        expectEqual(await all(), Array(4).fill('a1'), 'values after the first load');
        for (let attempt = 1; ; attempt++) {
          await sleep(subject.env, 1.5 * subject.ttlMs);
          const [next, askedAt] = [loads + 1, subject.env.clock.monotonic()];
          const values = await all();
          // On a very slow machine, the new value can be stale before all callers have it, and another load is correct.
          // Retry in that case. Five slow rounds suggest that callers are waiting for a load lease that outlives its
          // value.
          const isSlow = subject.env.clock.monotonic() - askedAt >= subject.ttlMs;
          if (isSlow && attempt < 5) continue;
          expectEqual(isSlow, false, 'whether all five reloads took longer than freshMs');
          const expected = [Array(4).fill(`a${next}`), next];
          return expectEqual([values, loads], expected, 'values and number of loads after going stale');
        }
      }),
  },
  {
    name: 'a cached value that is invalidated while being stored can be loaded again',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const options = { freshMs: 100 * subject.ttlMs };
        const load = (): Promise<string> => sleep(subject.env, 20).then(() => 'value');
        const [one, other] = [first!, second!].map(({ shared }) => shared.cache('forgotten', load, options));
        for (let afterMs = 20; afterMs < 44; afterMs += 3) {
          const key = String(afterMs);
          await Promise.all([one!.get(key), sleep(subject.env, afterMs).then(() => other!.invalidate(key))]);
          expectEqual(await other!.get(key), 'value', 'value after the invalidation');
        }
      }),
  },
  {
    name: 'a cached value stays fresh for freshMs, even if loadMs is shorter',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const errors: unknown[] = [];
        let loads = 0;
        const options = {
          freshMs: 100 * subject.ttlMs,
          loadMs: subject.ttlMs,
          onError: (_key: string, error: unknown) => errors.push(error),
        };
        const [one, other] = [first!, second!].map(({ shared }) => shared.cache('long', () => ++loads, options));
        await one!.get('a');
        await sleep(subject.env, 1.5 * subject.ttlMs);
        expectEqual([await other!.get('a'), errors], [1, []], 'value and errors after loadMs');
        await sleep(subject.env, 0.5 * subject.ttlMs);
        expectEqual([await other!.get('a'), errors], [1, []], 'value and errors after twice loadMs');
      }),
  },
];
