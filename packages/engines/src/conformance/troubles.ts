/** Lost answers, silent engines, restarts, and callers who give up. */
import { pause } from '../world.ts';
import { expectCode, expectEqual, expectThat } from './expect.ts';
import { type EngineCase, withClients } from './subject.ts';

export const troubleCases: readonly EngineCase[] = [
  {
    name: 'a lost answer to taking costs no lease: the same attempt finds it',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const options = { ttlMs: 60_000 };
        // The name is known, and a connection is there.
        await (await client!.shared.lock('swallowed', options).acquire()).release();
        client!.link.set('swallow');
        const before = subject.env.clock.monotonic();
        const held = await client!.shared.lock('swallowed', options).acquire();
        expectThat(subject.env.clock.monotonic() - before < 10_000, 'nobody waits for the end of the own lease');
        await held.release();
      }),
  },
  {
    name: 'a lost answer to writing is not reported as the write of another',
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
            (isStored) => (isStored ? 'stored' : 'not stored'),
            (error: { code?: string }) => error.code,
          );
          expectThat(end === 'stored' || end === 'unavailable', `${what}: nobody else writes, but it was ${end}`);
          client!.link.set('pass');
          // The next question may meet the connection of before.
          await records.get('lost put').catch(() => {});
        }
      }),
  },
  {
    name: 'renewals that fail twice and then succeed lose nothing',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const held = await client!.shared.lock('cut', { ttlMs: subject.ttlMs }).acquire();
        await pause(subject.env, subject.ttlMs * 0.3);
        client!.link.set('cut');
        await pause(subject.env, subject.ttlMs * 0.3);
        client!.link.set('pass');
        await pause(subject.env, subject.ttlMs * 1.5);
        expectEqual(held.signal.aborted, false, 'lost');
        await held.release();
      }),
  },
  {
    name: 'an engine that stays silent ends the lease for its holder first',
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
        expectThat(lostAt <= subject.env.clock.monotonic(), 'the first holder must have been told before');
        expectEqual((held.signal.reason as { code?: string }).code, 'lease-lost', 'the reason');
        await next.release();
      }),
  },
  {
    name: 'a leader that cannot be reached is replaced, and stands again',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const options = { ttlMs: subject.ttlMs };
        const terms: bigint[] = [];
        const leading = first!.shared.election('office', options).run(async ({ token, signal }) => {
          terms.push(token);
          if (terms.length > 1) return 'again';
          first!.link.set('hold');
          while (!signal.aborted) await pause(subject.env, subject.ttlMs / 20);
          return 'lost';
        });
        await pause(subject.env, subject.ttlMs / 3);
        await second!.shared.election('office', options).run(({ token }) => {
          terms.push(token);
          first!.link.set('pass');
        });
        expectEqual(await leading, 'again', 'what the first gives in the end');
        expectThat(terms[0]! < terms[1]! && terms[1]! < terms[2]!, `the terms grow: ${terms}`);
      }),
  },
  {
    name: 'who gives up waiting is told so by its own reason, and leaves no place behind',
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
        await pause(subject.env, subject.ttlMs / 3);
        for (const { taken, abort, code } of waiting) {
          abort();
          await expectCode(() => taken, code, 'the rejection');
        }
        await held.release();
        const last = await next;
        await last.release();
        await (await second!.shared.lock('given up', options).acquire()).release();
      }),
  },
  {
    name: 'a waiter that dies holds nobody up',
    run: (subject) =>
      withClients(subject, 3, async (first, second, third) => {
        const options = { ttlMs: subject.ttlMs };
        const held = await first!.shared.lock('dead waiter', options).acquire();
        const controller = new AbortController();
        const dying = second!.shared.lock('dead waiter', options).acquire({ signal: controller.signal });
        dying.catch(() => {});
        await pause(subject.env, subject.ttlMs / 3);
        let isTaken = false;
        const next = third!.shared
          .lock('dead waiter', options)
          .acquire()
          .then((taken) => {
            isTaken = true;
            return taken;
          });
        second!.link.set('cut');
        await pause(subject.env, subject.ttlMs * 1.5);
        expectEqual(isTaken, false, 'taken while the first has it');
        await held.release();
        await (await next).release();
        controller.abort(new Error('dead'));
      }),
  },
  {
    name: 'where waiters are served in order, nobody overtakes',
    run: (subject) =>
      withClients(subject, 4, async (holder, ...waiting) => {
        if (holder!.shared.guarantees.waiters !== 'fair') return;
        const held = await holder!.shared.lock('in order').acquire();
        const order: number[] = [];
        const served: Promise<unknown>[] = [];
        for (const [i, client] of waiting.entries()) {
          served.push(client.shared.lock('in order').run(() => order.push(i)));
          await pause(subject.env, subject.ttlMs / 3);
        }
        await held.release();
        await Promise.all(served);
        expectEqual(order, [0, 1, 2], 'the order');
      }),
  },
  {
    name: 'fifty waiters cost the application no connection',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const held = await first!.shared.lock('crowd', { ttlMs: 60_000 }).acquire();
        const controller = new AbortController();
        const { signal } = controller;
        const waiting = Array.from({ length: 50 }, () => second!.shared.lock('crowd').acquire({ signal }));
        const ended = Promise.allSettled(waiting);
        await pause(subject.env, 100);
        for (let i = 0; i < 5; i++) await (second!.ask?.() ?? second!.shared.backend.records.get('crowd'));
        controller.abort(new Error('enough'));
        expectEqual((await ended).filter(({ status }) => status === 'fulfilled').length, 0, 'taken');
        await held.release();
      }),
  },
  {
    name: 'a waiter gets the lock although nobody could tell it that it is free',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const held = await first!.shared.lock('lost hint', { ttlMs: subject.ttlMs }).acquire();
        const next = second!.shared.lock('lost hint', { ttlMs: subject.ttlMs }).acquire();
        await pause(subject.env, subject.ttlMs / 3);
        second!.link.set('cut');
        await held.release();
        await pause(subject.env, subject.ttlMs / 3);
        second!.link.set('pass');
        await (await next).release();
      }),
  },
  {
    name: 'an engine that cannot be reached is reported within the time limit, and nothing happens later',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        // The name is known.
        await (await second!.shared.lock('down').acquire()).release();
        for (const mode of ['cut', 'hold'] as const) {
          first!.link.set(mode);
          const before = subject.env.clock.monotonic();
          const taken = first!.shared.lock('down', { timeoutMs: 400 }).acquire();
          const code = await taken.then(
            () => 'taken',
            (error: { code?: string }) => error.code,
          );
          expectThat(code === 'unavailable' || code === 'timed-out', `${mode}: rejected with ${code}`);
          const tookMs = subject.env.clock.monotonic() - before;
          expectThat(tookMs < 5000, `${mode}: it took ${tookMs} ms`);
        }
        first!.link.set('pass');
        await pause(subject.env, subject.ttlMs);
        const before = subject.env.clock.monotonic();
        await (await second!.shared.lock('down').acquire()).release();
        const tookMs = subject.env.clock.monotonic() - before;
        expectThat(tookMs < 5000, `what arrived late was not given back: another waited for ${tookMs} ms`);
      }),
  },
  {
    name: 'who has given up before the engine could answer leaves no place behind',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const held = await second!.shared.lock('late place').acquire();
        first!.link.set('hold');
        await expectCode(
          () => first!.shared.lock('late place', { timeoutMs: 400 }).acquire(),
          'timed-out',
          'the first',
        );
        first!.link.set('pass');
        await pause(subject.env, subject.ttlMs / 3);
        await held.release();
        const before = subject.env.clock.monotonic();
        await (await second!.shared.lock('late place').acquire()).release();
        const tookMs = subject.env.clock.monotonic() - before;
        expectThat(tookMs < 5000, `another waited for ${tookMs} ms`);
      }),
  },
  {
    alone: true,
    name: 'a server that restarts keeps the leases, or refuses the holders that it has forgotten',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        if (subject.restart === undefined) return;
        const held = await first!.shared.lock('restart', { ttlMs: 30_000 }).acquire();
        await subject.restart.now();
        const { records, leases } = first!.shared.backend;
        const put = (): Promise<unknown> => records.put('restart', new Uint8Array(1), 0n, held);
        if (subject.restart.leases === 'kept') {
          // The first call may meet a connection of before.
          await records.get('restart').catch(() => {});
          await put();
          expectEqual(await second!.shared.lock('restart').tryAcquire(), undefined, 'what another has');
        } else {
          await records.get('restart').catch(() => {});
          await expectCode(put, 'lease-lost', 'the former holder writes');
          const next = await second!.shared.lock('restart').acquire();
          expectThat(next.token > held.token, `${next.token} came after ${held.token}`);
          expectEqual(await leases.renew('restart', held.token, 1000), false, 'renewed');
          await next.release();
        }
        await held.release();
      }),
  },
];
