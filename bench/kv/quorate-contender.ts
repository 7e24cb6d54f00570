import { type Client, connect } from '@quorate/cluster/client';
import type { Kv } from '@quorate/cluster/kv';
import type { Address } from '@quorate/env';
import { createNodeEnv, type NodeEnv } from '@quorate/env/node';
import { inBatches, OPENING_BALANCE, type RecordContender } from './contender.ts';

/** `client.kv()` with its default options. */
export class QuorateContender implements RecordContender {
  readonly name = 'Quorate';
  readonly #env: NodeEnv;
  readonly #client: Client;
  readonly #kv: Kv;

  private constructor(env: NodeEnv, client: Client) {
    this.#env = env;
    this.#client = client;
    this.#kv = client.kv();
  }

  static async connect(endpoints: readonly Address[]): Promise<QuorateContender> {
    const env = createNodeEnv({ log: { level: 'error' } });
    return new QuorateContender(env, await connect({ env, endpoints, timeoutMs: 30_000 }));
  }

  /** Divides the first `accounts` accounts evenly among ranges. */
  async split(accounts: number, ranges: number): Promise<void> {
    for (let range = 1; range < ranges; range++)
      await this.#client.ranges.split(['accounts', Math.floor((range * accounts) / ranges)]);
  }

  openAccounts(first: number, count: number): Promise<void> {
    return inBatches(first, count, 500, (accounts) =>
      accounts
        .reduce((atomic, account) => atomic.set(['accounts', account], OPENING_BALANCE), this.#kv.atomic())
        .commit(),
    );
  }

  transfer(from: number, to: number): Promise<boolean> {
    return this.#kv.transaction(async (tx) => {
      const [source, target] = await tx.getMany<[number, number]>([
        ['accounts', from],
        ['accounts', to],
      ]);
      tx.set(source.key, source.value! - 1);
      tx.set(target.key, target.value! + 1);
      return true;
    });
  }

  /** Commits a write of two accounts without reading them. */
  async writePair(one: number, other: number): Promise<boolean> {
    return (
      await this.#kv.atomic().set(['accounts', one], OPENING_BALANCE).set(['accounts', other], OPENING_BALANCE).commit()
    ).ok;
  }

  write(record: number, value: Uint8Array): Promise<unknown> {
    return this.#kv.set(['records', record], value);
  }

  read(record: number): Promise<unknown> {
    return this.#kv.get(['records', record]);
  }

  async scan(first: number, limit: number): Promise<unknown> {
    const entries: unknown[] = [];
    for await (const entry of this.#kv.list({ prefix: ['records'], start: ['records', first] }, { limit }))
      entries.push(entry);
    return entries;
  }

  async close(): Promise<void> {
    await this.#client.close();
    this.#env[Symbol.dispose]();
  }
}
