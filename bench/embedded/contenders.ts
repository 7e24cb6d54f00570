import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { Redis } from 'ioredis';
import { startNode } from 'quorate';
import { killOnExit } from '../cleanup.ts';
import { freePorts } from '../core/free-ports.ts';

export interface Cart {
  readonly name: string;
  readonly items: readonly { readonly id: number; readonly count: number }[];
}

/** A store of shopping carts, as seen by one application process. */
export interface Carts {
  get(key: string): Promise<unknown>;
  set(key: string, cart: Cart): Promise<unknown>;
  close(): Promise<unknown>;
}

export interface Contender {
  readonly name: string;
  /** The number of replicas that hold a write when it is acknowledged. */
  readonly copies: number;
  open(): Promise<Carts>;
}

const OTHERS = 2;

export const contenders = (redisPort: number): readonly Contender[] => [
  {
    name: 'ioredis, local Redis',
    copies: 1,
    async open() {
      const client = new Redis({ port: redisPort, enableAutoPipelining: true });
      return {
        get: async (key) => JSON.parse((await client.get(key)) ?? 'null'),
        set: (key, cart) => client.set(key, JSON.stringify(cart)),
        close: () => client.quit(),
      };
    },
  },
  embedded('Quorate, in three processes', 1),
  embedded('Quorate, writes wait for two replicas', 2),
];

function embedded(name: string, copies: number): Contender {
  return {
    name,
    copies,
    async open() {
      const ports = await freePorts(OTHERS + 1);
      const seeds = ports.map((port) => `127.0.0.1:${port}`);
      const program = fileURLToPath(new URL('./peer.ts', import.meta.url));
      const others = ports.slice(1).map((port) => killOnExit(fork(program, [String(port), ...seeds])));
      await Promise.all(others.map((each) => new Promise((resolve) => each.once('message', resolve))));
      const node = await startNode({ core: false, cluster: 'bench', port: ports[0], seeds });
      await retryUntilReplicated(() => node.store('ready').set('all', true, { copies: OTHERS + 1 }));
      const store = node.store<'register', Cart>('carts', { copies });
      return {
        get: (key) => store.get(key),
        // Use a long timeout, because acknowledgements can be slow on a busy machine.
        set: (key, cart) => store.set(key, cart, { timeoutMs: 60_000 }),
        async close() {
          for (const each of others) each.kill();
          await node.stop();
        },
      };
    },
  };
}

async function retryUntilReplicated(write: () => Promise<void>): Promise<void> {
  for (;;) {
    try {
      return await write();
    } catch {
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
}
