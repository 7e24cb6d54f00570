import { type Client, connect } from '@quorate/cluster/client';
import type { Address } from '@quorate/env';
import { type Credentials, createNodeEnv, type NodeEnv } from '@quorate/env/node';
import type { Contender } from './contender.ts';

/** Quorate's native client, with one connection and its usual exactly-once session. */
export class NativeContender implements Contender {
  readonly name: string;
  readonly #env: NodeEnv;
  readonly #client: Client;

  private constructor(name: string, env: NodeEnv, client: Client) {
    this.name = name;
    this.#env = env;
    this.#client = client;
  }

  static async connect(
    name: string,
    endpoints: readonly Address[],
    credentials?: Credentials,
  ): Promise<NativeContender> {
    const plain = createNodeEnv({ log: { level: 'error' } });
    const env = credentials === undefined ? plain : plain.secured(credentials);
    return new NativeContender(name, env, await connect({ env, endpoints, timeoutMs: 30_000 }));
  }

  put(key: string, value: Uint8Array): Promise<unknown> {
    return this.#client.put(key, value);
  }

  get(key: string): Promise<unknown> {
    return this.#client.get(key);
  }

  page(from: string, count: number): Promise<unknown> {
    return this.#client.range({ from }, { limit: count });
  }

  async watch(key: string, count: number, seen: () => void): Promise<() => Promise<void>> {
    const watchers = Array.from({ length: count }, () => this.#client.watch(key));
    await Promise.all(watchers.map(({ started }) => started));
    for (const watcher of watchers) {
      void (async () => {
        for await (const { events } of watcher) for (let i = 0; i < events.length; i++) seen();
      })();
    }
    return async () => {
      await Promise.all(watchers.map((watcher) => watcher.close()));
    };
  }

  async close(): Promise<void> {
    await this.#client.close();
    this.#env[Symbol.dispose]();
  }
}
