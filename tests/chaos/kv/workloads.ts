/** Runs the bank and list-append workloads against real nodes, and checks their histories. */
import { type Client, connect } from '@quorate/cluster/client';
import { BankWorkload, ListAppendWorkload } from '@quorate/cluster/kv/testing';
import { createNodeEnv } from '@quorate/env/node';
import { checkBank, checkListAppend, explainAnomalies } from '@quorate/sim/check';

const CALLERS = 2;
/** Keeps the load from starving the nodes on a small machine. */
const PAUSE_MS = 15;

export const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

export class KvWorkloads implements AsyncDisposable {
  readonly #env = createNodeEnv({ log: { level: 'error' } });
  readonly #lists = new ListAppendWorkload({ random: this.#env.random.stream('lists') });
  readonly #bank = new BankWorkload({ random: this.#env.random.stream('bank') });
  readonly #clients: Client[] = [];
  readonly #callers: Promise<void>[] = [];
  #isEnding = false;

  get committed(): number {
    return [...this.#lists.history, ...this.#bank.history].filter(({ outcome }) => outcome === 'committed').length;
  }

  /** Connects one client per node, spreads the keys over several ranges, and starts the callers. */
  async start(endpoints: readonly string[]): Promise<Client> {
    for (const endpoint of endpoints)
      this.#clients.push(await connect({ env: this.#env, endpoints: endpoint, timeoutMs: 20_000 }));
    const first = this.#clients[0]!;
    await this.#bank.setUp(first.kv());
    await Promise.all([first.ranges.split(['accounts', 4]), first.ranges.split(['lists', 4])]);
    for (const [i, client] of this.#clients.entries()) {
      for (let caller = 0; caller < CALLERS; caller++) this.#callers.push(this.#call(client, `${i}.${caller}`));
    }
    return first;
  }

  /** Waits until more transactions have committed. */
  async progress(transactions = 30): Promise<void> {
    for (const wanted = this.committed + transactions; this.committed < wanted && !this.#isEnding;) await pause(20);
  }

  /** Ends the load, reads everything once more, and returns the anomalies. */
  async finish(): Promise<string> {
    this.#isEnding = true;
    await Promise.all(this.#callers);
    const kv = this.#clients[0]!.kv();
    const [lists, bank] = [this.#lists, this.#bank];
    for (const { error } of [await lists.readAll(kv, 'final'), await bank.readAll(kv, 'final')]) if (error) throw error;
    return (
      explainAnomalies(lists.history, checkListAppend(lists.history)) +
      explainAnomalies(bank.history, checkBank(bank.history, bank))
    );
  }

  async #call(client: Client, name: string): Promise<void> {
    for (let step = 0; !this.#isEnding; step++) {
      await (step % 2 === 0 ? this.#lists : this.#bank).step(client.kv(), name);
      await pause(PAUSE_MS);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isEnding = true;
    await Promise.all(this.#clients.map((client) => client.close()));
    await Promise.all(this.#callers);
    this.#env[Symbol.dispose]();
  }
}
