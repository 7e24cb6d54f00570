/** Cases for failures: lost responses, unresponsive backends, restarts and cancellation. */
import { retry } from '../runtime/async/retry.ts';
import { type EngineEnv, sleep } from '../runtime/async/time.ts';
import { expectCode, expectEqual, expectThat } from './expect.ts';
import { type EngineCase, withClients } from './subject.ts';

/**
 * Repeats a request that was refused as unavailable and not applied. A driver may report the error of a connection
 * attempt made during a restart on that connection's next use, once for each connection of its pool. postgres.js also
 * repeats that error until its own backoff has passed, so the pauses grow, to ten seconds in total.
 */
function despiteStaleConnections<T>(env: EngineEnv, request: () => Promise<T>): Promise<T> {
  const retryIf = (error: unknown, failures: number): boolean => {
    const { code, outcome } = Object(error) as { code?: string; outcome?: string };
    return failures <= 10 && code === 'unavailable' && outcome === 'not-applied';
  };
  return retry(env, request, { delayMs: (failures) => 5 * 2 ** failures, retryIf });
}

export const failureCases: readonly EngineCase[] = [
  {
    name: 'an acquire whose response is lost recovers its lease on retry',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const options = { ttlMs: 60_000 };
        // Create the lock and open a connection first, so that the lost response is that of the acquire.
        await (await client!.shared.lock('swallowed', options).acquire()).release();
        client!.link.set('swallow');
        const before = subject.env.clock.monotonic();
        const held = await client!.shared.lock('swallowed', options).acquire();
        expectThat(
          subject.env.clock.monotonic() - before < 10_000,
          'the retry must not wait for its own lease to expire',
        );
        await held.release();
      }),
  },
  {
    name: 'a write whose response is lost is not reported as a conflict',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { records, logs } = client!.shared.backend;
        const value = new Uint8Array(1);
        const { revision } = await records.put('lost removal', value, 0n);
        const writes = {
          put: async () => (await records.put('lost put', value, 0n)).stored,
          removal: async () => (await records.put('lost removal', undefined, revision)).stored,
          append: () => logs.append('lost append', 0n, value),
        };
        for (const [what, write] of Object.entries(writes)) {
          client!.link.set('swallow');
          const end = await write().then(
            (isStored) => (isStored ? 'stored' : 'a conflict'),
            (error: { code?: string }) => error.code,
          );
          expectThat(
            end === 'stored' || end === 'unavailable',
            `${what} must be stored or fail with unavailable, got ${end}`,
          );
          client!.link.set('pass');
          // The next request may still use the broken connection.
          await records.get('lost put').catch(() => {});
        }
      }),
  },
  {
    name: 'a lock survives a brief outage in which renewals fail',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const held = await client!.shared.lock('cut', { ttlMs: subject.ttlMs }).acquire();
        await sleep(subject.env, subject.ttlMs * 0.3);
        client!.link.set('cut');
        await sleep(subject.env, subject.ttlMs * 0.3);
        client!.link.set('pass');
        await sleep(subject.env, subject.ttlMs * 1.5);
        expectEqual(held.signal.aborted, false, 'lock lost');
        await held.release();
      }),
  },
  {
    name: 'a holder whose backend is unresponsive is notified before its lease expires',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const options = { ttlMs: subject.ttlMs };
        const held = await first!.shared.lock('silent', options).acquire();
        let lostAt = Number.POSITIVE_INFINITY;
        held.signal.addEventListener('abort', () => {
          lostAt = subject.env.clock.monotonic();
        });
        first!.link.set('hold');
        const next = await second!.shared.lock('silent', options).acquire();
        expectThat(
          lostAt <= subject.env.clock.monotonic(),
          "the former holder's signal must abort before another client acquires the lock",
        );
        expectEqual((held.signal.reason as { code?: string }).code, 'lease-lost', 'abort reason');
        await next.release();
      }),
  },
  {
    name: 'an unreachable leader is replaced and then campaigns again',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const options = { ttlMs: subject.ttlMs };
        const terms: bigint[] = [];
        const leading = first!.shared.election('office', options).run(async ({ token, signal }) => {
          terms.push(token);
          if (terms.length > 1) return 'again';
          first!.link.set('hold');
          while (!signal.aborted) await sleep(subject.env, subject.ttlMs / 20);
          return 'lost';
        });
        await sleep(subject.env, subject.ttlMs / 3);
        await second!.shared.election('office', options).run(({ token }) => {
          terms.push(token);
          first!.link.set('pass');
        });
        expectEqual(await leading, 'again', "result of the first leader's run()");
        expectThat(terms[0]! < terms[1]! && terms[1]! < terms[2]!, `the leaders' tokens must increase, got ${terms}`);
      }),
  },
  {
    name: "a cancelled acquire rejects with the signal's reason and leaves the wait queue",
    run: (subject) =>
      withClients(subject, 3, async (first, second, third) => {
        const options = { ttlMs: subject.ttlMs };
        const held = await first!.shared.lock('given up', options).acquire();
        const waiting = [1, 2].map((n) => {
          const controller = new AbortController();
          const reason = Object.assign(new Error('enough'), { code: `enough ${n}` });
          const taken = second!.shared.lock('given up', options).acquire({ signal: controller.signal });
          return { taken, abort: () => controller.abort(reason), code: reason.code };
        });
        const next = third!.shared.lock('given up', options).acquire();
        await sleep(subject.env, subject.ttlMs / 3);
        for (const { taken, abort, code } of waiting) {
          abort();
          await expectCode(() => taken, code, 'error of the cancelled acquire');
        }
        await held.release();
        const last = await next;
        await last.release();
        await (await second!.shared.lock('given up', options).acquire()).release();
      }),
  },
  {
    name: 'a crashed waiter does not block other waiters',
    run: (subject) =>
      withClients(subject, 3, async (first, second, third) => {
        const options = { ttlMs: subject.ttlMs };
        const held = await first!.shared.lock('dead waiter', options).acquire();
        const controller = new AbortController();
        const dying = second!.shared.lock('dead waiter', options).acquire({ signal: controller.signal });
        dying.catch(() => {});
        await sleep(subject.env, subject.ttlMs / 3);
        let isTaken = false;
        const next = third!.shared
          .lock('dead waiter', options)
          .acquire()
          .then((taken) => {
            isTaken = true;
            return taken;
          });
        second!.link.set('cut');
        await sleep(subject.env, subject.ttlMs * 1.5);
        expectEqual(isTaken, false, 'lock acquired while the first client holds it');
        await held.release();
        await (await next).release();
        controller.abort(new Error('dead'));
      }),
  },
  {
    name: 'a backend with fair waiters grants the lock in arrival order',
    run: (subject) =>
      withClients(subject, 4, async (holder, ...waiting) => {
        if (holder!.shared.guarantees.waiters !== 'fair') return;
        const held = await holder!.shared.lock('in order').acquire();
        const order: number[] = [];
        const served: Promise<unknown>[] = [];
        for (const [i, client] of waiting.entries()) {
          served.push(client.shared.lock('in order').run(() => order.push(i)));
          await sleep(subject.env, subject.ttlMs / 3);
        }
        await held.release();
        await Promise.all(served);
        expectEqual(order, [0, 1, 2], 'order of acquisition');
      }),
  },
  {
    name: "50 waiters do not exhaust the application's connection pool",
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const held = await first!.shared.lock('crowd', { ttlMs: 60_000 }).acquire();
        const controller = new AbortController();
        const { signal } = controller;
        const waiting = Array.from({ length: 50 }, () => second!.shared.lock('crowd').acquire({ signal }));
        const ended = Promise.allSettled(waiting);
        await sleep(subject.env, 100);
        for (let i = 0; i < 5; i++) await (second!.ask?.() ?? second!.shared.backend.records.get('crowd'));
        controller.abort(new Error('enough'));
        expectEqual(
          (await ended).filter(({ status }) => status === 'fulfilled').length,
          0,
          'waiters that acquired the lock',
        );
        await held.release();
      }),
  },
  {
    name: 'a waiter acquires the lock even if the release notification is lost',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const held = await first!.shared.lock('lost hint', { ttlMs: subject.ttlMs }).acquire();
        const next = second!.shared.lock('lost hint', { ttlMs: subject.ttlMs }).acquire();
        await sleep(subject.env, subject.ttlMs / 3);
        second!.link.set('cut');
        await held.release();
        await sleep(subject.env, subject.ttlMs / 3);
        second!.link.set('pass');
        await (await next).release();
      }),
  },
  {
    name: 'an acquire on an unreachable backend fails within its timeout and does not leak the lock',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        // Create the lock first.
        await (await second!.shared.lock('down').acquire()).release();
        for (const mode of ['cut', 'hold'] as const) {
          first!.link.set(mode);
          const before = subject.env.clock.monotonic();
          const taken = first!.shared.lock('down', { timeoutMs: 400 }).acquire();
          const code = await taken.then(
            () => 'taken',
            (error: { code?: string }) => error.code,
          );
          expectThat(
            code === 'unavailable' || code === 'timed-out',
            `${mode}: expected unavailable or timed-out, got ${code}`,
          );
          const tookMs = subject.env.clock.monotonic() - before;
          expectThat(tookMs < 5000, `${mode}: the acquire must fail within 5 s, took ${tookMs} ms`);
        }
        first!.link.set('pass');
        await sleep(subject.env, subject.ttlMs);
        const before = subject.env.clock.monotonic();
        await (await second!.shared.lock('down').acquire()).release();
        const tookMs = subject.env.clock.monotonic() - before;
        expectThat(tookMs < 5000, `the delayed acquire was not released: another client waited ${tookMs} ms`);
      }),
  },
  {
    name: 'an acquire that times out before the backend responds does not stay in the wait queue',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const held = await second!.shared.lock('late place').acquire();
        first!.link.set('hold');
        await expectCode(
          () => first!.shared.lock('late place', { timeoutMs: 400 }).acquire(),
          'timed-out',
          'error of the stalled acquire',
        );
        first!.link.set('pass');
        await sleep(subject.env, subject.ttlMs / 3);
        await held.release();
        const before = subject.env.clock.monotonic();
        await (await second!.shared.lock('late place').acquire()).release();
        const tookMs = subject.env.clock.monotonic() - before;
        expectThat(tookMs < 5000, `the abandoned waiter blocked another client for ${tookMs} ms`);
      }),
  },
  {
    alone: true,
    name: 'a restarted server either keeps its leases or fences their former holders',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        if (subject.restart === undefined) return;
        const held = await first!.shared.lock('restart', { ttlMs: 30_000 }).acquire();
        await subject.restart.now();
        const { records, leases } = first!.shared.backend;
        const put = (): Promise<unknown> => records.put('restart', new Uint8Array(1), 0n, held);
        // The first request may still use a connection from before the restart.
        await records.get('restart').catch(() => {});
        if (subject.restart.leases === 'kept') {
          await despiteStaleConnections(subject.env, put);
          const rival = await despiteStaleConnections(subject.env, () => second!.shared.lock('restart').tryAcquire());
          expectEqual(rival, undefined, 'tryAcquire() by another client');
        } else {
          await expectCode(put, 'lease-lost', 'write by the former holder');
          const next = await second!.shared.lock('restart').acquire();
          expectThat(next.token > held.token, `token ${next.token} must be greater than ${held.token}`);
          expectEqual(await leases.renew('restart', held.token, 1000), false, 'result of renew()');
          await next.release();
        }
        await held.release();
      }),
  },
];
