/** What instances let each other know: configuration, and that they live. */
import { pause } from '../world.ts';
import { expectEqual, expectThat } from './expect.ts';
import { type EngineCase, type EngineSubject, withClients } from './subject.ts';

async function until({ env, ttlMs }: EngineSubject, what: string, condition: () => boolean): Promise<void> {
  for (let waitedMs = 0; !condition(); waitedMs += 20) {
    expectThat(waitedMs < 20 * ttlMs, `${what} in time`);
    await pause(env, 20);
  }
}

export const registryCases: readonly EngineCase[] = [
  {
    name: 'settings that several change at once are the same for all in the end',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const defaults = { a: 0, b: 0 };
        const options = { pollMs: 100 };
        const [here, there] = await Promise.all(
          [first!, second!].map(({ shared }) => shared.settings('registry', defaults, options)),
        );
        for (let i = 1; i <= 5; i++) await Promise.all([here!.set({ a: i }), there!.set({ b: i })]);
        const wanted = JSON.stringify({ a: 5, b: 5 });
        await until(subject, 'all changes', () =>
          [here!, there!].every(({ values }) => JSON.stringify(values) === wanted),
        );
        for (const each of [here!, there!]) each.close();
      }),
  },
  {
    name: 'an instance is known while it lives, and again when it was cut off',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const options = { id: 'a', ttlMs: subject.ttlMs };
        const registration = await first!.shared.register('registry', { port: 1 }, options);
        const instances = await second!.shared.instances('registry', { pollMs: 100 });
        expectEqual(instances.all, [{ id: 'a', value: { port: 1 } }], 'who lives');
        await pause(subject.env, 2 * subject.ttlMs);
        expectEqual(instances.all.length, 1, 'how many live after a while');
        first!.link.set('hold');
        await until(subject, 'its end', () => instances.all.length === 0);
        first!.link.set('pass');
        await until(subject, 'its return', () => instances.all.length === 1);
        const hasId = async (): Promise<boolean> =>
          (await second!.shared.backend.leases.held?.('instances/registry/'))?.length !== 0;
        // The engine may still have its old lease, which ends between two looks, a moment before it takes the next.
        for (let left = 100; !((await hasId()) && (await hasId())); left--) {
          expectThat(left > 0, 'it keeps others from its id again');
          await pause(subject.env, subject.ttlMs / 10);
        }
        await registration.deregister();
        await until(subject, 'its farewell', () => instances.all.length === 0);
        instances.close();
      }),
  },
  {
    name: 'two processes that make ids have two numbers, and a number that was given back starts behind its last id',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const options = { processesMax: 2, ttlMs: subject.ttlMs };
        const here = await first!.shared.ids('conformance', options);
        const there = await second!.shared.ids('conformance', options);
        expectThat(here.worker !== there.worker, 'the numbers differ');
        const { worker } = here;
        const last = BigInt(here.next());
        await here.close();
        const next = await first!.shared.ids('conformance', options);
        expectEqual(next.worker, worker, 'the number that is free');
        expectThat(BigInt(next.next()) > last, 'later ids are greater');
        await Promise.all([next.close(), there.close()]);
      }),
  },
];
