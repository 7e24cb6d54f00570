/**
 * The simulation's versioned stream: withdrawals that race through `expectedVersion`, and are repeated by their ids.
 */
import type { Env } from '@quorate/env';
import type { World } from '@quorate/sim/world';
import { expect } from 'vitest';
import type { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import type { EngineError } from '../../runtime/errors/engine-error.ts';
import type { StreamEvent } from './events.ts';
import type { Transaction } from './late-commits.fixture.ts';

const KEYS = ['ann', 'bob'];

/** Each body is the version that its producer expected to follow. */
const open = <Tx>(shared: Coordinator<Tx>) => shared.stream<number>('accounts', { versioned: true, partitions: 2 });

async function all(events: AsyncIterable<StreamEvent<number>>): Promise<StreamEvent<number>[]> {
  const found: StreamEvent<number>[] = [];
  for await (const event of events) found.push(event);
  return found;
}

export class Accounts {
  readonly #dice: ReturnType<World['stream']>;
  readonly #coverage: { conflicts: number; repeats: number };
  readonly #acknowledged: { readonly key: string; readonly id: string }[] = [];
  readonly #refused: string[] = [];
  readonly #invisible: string[] = [];
  #count = 0;

  constructor(dice: ReturnType<World['stream']>, coverage: { conflicts: number; repeats: number }) {
    this.#dice = dice;
    this.#coverage = coverage;
  }

  async transact(shared: Coordinator<Transaction>, env: Env, continues: () => boolean): Promise<void> {
    for (; continues(); await sleep(env, this.#dice.below(400))) this.#withdraw(shared, env).catch(() => {});
  }

  async #withdraw(shared: Coordinator<Transaction>, env: Env): Promise<void> {
    const dice = this.#dice;
    const accounts = open(shared);
    const key = KEYS[dice.below(2)]!;
    const earlier = this.#acknowledged.filter((each) => each.key === key);
    const history = await all(accounts.read({ key }));
    for (const { id } of earlier) if (!history.some((event) => event.id === id)) this.#invisible.push(id);
    const expectedVersion = history.at(-1)?.version ?? 0;
    const id = `withdrawal-${++this.#count}`;
    const append = (tx?: Transaction) => accounts.append([{ id, key, body: expectedVersion }], { expectedVersion, tx });
    try {
      if (dice.below(2) === 0) await append();
      else await shared.backend.transactions!.run((tx) => append(tx).then(() => sleep(env, dice.below(300))));
    } catch (error) {
      if ((error as EngineError).reason !== 'version-conflict') return;
      this.#coverage.conflicts += 1;
      this.#refused.push(id);
      return;
    }
    this.#acknowledged.push({ key, id });
    if (dice.below(3) > 0) return;
    this.#coverage.repeats += 1;
    await append().catch((error: EngineError) => error.reason === 'version-conflict' && this.#refused.push(id));
  }

  async check(shared: Coordinator): Promise<void> {
    const events = await all(open(shared).read());
    const ids = events.map(({ id }) => id);
    expect(
      events.filter(({ body, version }) => version !== body + 1),
      'each event follows the version that its producer expected',
    ).toEqual([]);
    for (const key of KEYS) {
      const history = await all(open(shared).read({ key }));
      expect(history, 'the events of a key').toEqual(events.filter((event) => event.key === key));
      expect(
        history.map(({ version }) => version),
        'the versions of a key',
      ).toEqual(history.map((_, index) => index + 1));
    }
    expect(ids, 'each id once').toEqual([...new Set(ids)]);
    expect(
      this.#acknowledged.filter(({ id }) => !ids.includes(id)),
      'committed events were skipped',
    ).toEqual([]);
    expect(
      this.#refused.filter((id) => ids.includes(id)),
      'refused events',
    ).toEqual([]);
    expect(this.#invisible, 'committed events were skipped by a read of their key').toEqual([]);
  }
}
