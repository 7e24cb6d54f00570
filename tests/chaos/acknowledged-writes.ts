/** A write load that records acknowledged writes, so that a test can check later that none was lost. */
import { type Client, CoreError } from '@quorate/cluster/client';

export class AcknowledgedWrites {
  /** The acceptable values of each key: the last acknowledged one, and any later one whose outcome is unknown. */
  readonly #possible = new Map<string, string[]>();
  readonly #acknowledgedAt: number[] = [];
  #writing = true;
  #done: Promise<unknown> = Promise.resolve();

  /** Starts `writers` concurrent loops, each writing its own keys sequentially. */
  start(client: Client, writers: number): void {
    this.#done = Promise.all(Array.from({ length: writers }, (_, writer) => this.#write(client, writer)));
  }

  async stop(): Promise<void> {
    this.#writing = false;
    await this.#done;
  }

  get count(): number {
    return this.#acknowledgedAt.length;
  }

  /** Returns the time from `at` to the next acknowledgement, or infinity if there has been none. */
  gapAround(at: number): number {
    const after = this.#acknowledgedAt.find((each) => each > at);
    return (after ?? Number.POSITIVE_INFINITY) - at;
  }

  async #write(client: Client, writer: number): Promise<void> {
    for (let i = 0; this.#writing; i++) {
      const key = `w${writer}/${i % 50}`;
      const value = `${writer}-${i}`;
      const before = this.#possible.get(key) ?? [];
      this.#possible.set(key, [...before, value]);
      try {
        await client.put(key, value, { timeoutMs: 20_000 });
        this.#possible.set(key, [value]);
        this.#acknowledgedAt.push(performance.now());
      } catch (error) {
        if (!(error instanceof CoreError)) throw error;
        if (error.outcome === 'not-applied') this.#possible.set(key, before);
        // A closed client rejects immediately, so retrying without a timer would block the event loop.
        await new Promise((resolve) => setTimeout(resolve, error.outcome === 'not-applied' ? 0 : 20));
      }
    }
  }

  /** Describes each write that the cluster has lost. Empty if there are none. */
  async lost(client: Client): Promise<string[]> {
    const lost: string[] = [];
    for (const [key, possible] of this.#possible) {
      const found = await client.get(key, { timeoutMs: 20_000 });
      const text = found === undefined ? undefined : new TextDecoder().decode(found.value);
      // A key may be missing if its first write was never acknowledged.
      if (text === undefined ? possible.length === 1 : !possible.includes(text))
        lost.push(`${key}: found ${text}, expected one of ${possible}`);
    }
    return lost;
  }
}
