/**
 * Simulates three processes that run orders under faults, and checks that each remaining effect exists exactly once.
 */
import type { Env } from '@quorate/env';
import { SagaRefusal } from '@quorate/patterns/transactions';
import { expect } from 'vitest';
import { troubledWorld } from '../../backends/memory/faulty-world.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { Step } from './steps.ts';

/** Services that honour idempotency keys. */
class Services {
  readonly done = new Map<string, string>();
  readonly #undone = new Set<string>();

  do(key: string, what: string): string {
    if (this.#undone.has(key)) throw new SagaRefusal('undone before');
    this.done.set(key, what);
    return what;
  }

  undo(key: string): void {
    this.#undone.add(key);
    this.done.delete(key);
  }

  /** The effects of one saga, including duplicates. */
  of(id: string): string[] {
    return [...this.done].filter(([key]) => key.startsWith(`saga/orders/log/${id}/`)).map(([, what]) => what);
  }
}

const ORDERS = 8;
/** Services stop failing after this time, because the delays after ten consecutive failures would outlast the run. */
const FAILING_MS = 120_000;
const names = ['a', 'b', 'c'];

function stepsOf(
  services: Services,
  env: Env,
  nowMs: () => number,
): Step<never, { id: string; isPoor: boolean }, string>[] {
  const random = env.random.stream('services');
  const trouble = async (): Promise<void> => {
    await sleep(env, random.below(300));
    if (random.below(8) === 0 && nowMs() < FAILING_MS) throw new Error('the connection failed');
  };
  const doing = async (key: string, what: string): Promise<string> => {
    await trouble();
    services.do(key, what);
    await trouble();
    return what;
  };
  return [
    {
      name: 'reserve',
      attemptsMax: 50,
      run: (_scope, { key }) => doing(key, 'reserved'),
      async compensate(_scope, { undoes }) {
        await trouble();
        services.undo(undoes);
      },
    },
    {
      name: 'pay',
      attemptsMax: 50,
      async run({ input }, { key }) {
        if (input.isPoor) throw new SagaRefusal('card declined');
        return doing(key, 'paid');
      },
    },
    { name: 'send', attemptsMax: 1000, run: ({ results }, { key }) => doing(key, `sent ${results.get('reserve')}`) },
  ];
}

export async function ordered(seed: bigint): Promise<void> {
  const services = new Services();
  const ends = new Map<string, string>();
  const next = new Map(names.map((name) => [name, 0]));
  const { shared, world } = await troubledWorld({
    seed,
    troubleMs: 30_000,
    async main(process, env, name, nowMs) {
      const sagas = process.sagas('orders', stepsOf(services, env, nowMs), { ttlMs: 1000 });
      const recovering = sagas.recover({ pollMs: 500 });
      while (next.get(name)! < ORDERS) {
        const number = next.get(name)!;
        const id = `${name}${number}`;
        try {
          const end = await sagas.run(id, { id, isPoor: number % 3 === 0 });
          ends.set(id, end.kind);
          next.set(name, number + 1);
        } catch (error) {
          if (!(error instanceof EngineError && error.retryable)) throw error;
          await sleep(env, 100);
        }
      }
      await recovering;
    },
    until: () => ends.size === names.length * ORDERS,
  });
  for (const name of names) {
    for (let number = 0; number < ORDERS; number++) {
      const id = `${name}${number}`;
      const [end, effects] =
        number % 3 === 0 ? ['compensated', []] : ['completed', ['paid', 'reserved', 'sent reserved']];
      expect([ends.get(id), services.of(id).sort()], `seed ${seed}, saga ${id}`).toEqual([end, effects]);
    }
  }
  // Let other processes clean up after those that crashed right after a saga ended.
  await world.run({ forMs: 60_000 });
  const left = await shared.backend.records.list('saga/orders/open/');
  expect(left, `seed ${seed}: what is left`).toEqual([]);
  expect(await shared.backend.logs.read('saga/orders/log/a1', 0n, 1)).toEqual([]);
}
