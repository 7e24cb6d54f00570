/** Sends the inputs of a run, and knows which of them the store still has. */
import { sleep } from '../../../runtime/async/time.ts';
import type { Deployment } from './deployment.fixture.ts';
import { NOISE, REQUEST, ROOT_ID } from './observation.fixture.ts';
import type { Input } from './program.fixture.ts';

/** Longer than any run may last (see observe.fixture.ts), so that no request times out. */
const REPLY_MAX_MS = 1_440_000;

export class Sender {
  readonly #deployment: Deployment;
  /** By the value of a request, its reply or the reason of its rejection. */
  readonly #replies = new Map<string, Promise<string>>();
  #acknowledged: { readonly input: Input; readonly writes: number }[] = [];
  #sending: Promise<void> = Promise.resolve();
  #writesAfterPost = 0;
  #onPost: (() => void) | undefined;

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
    deployment.writeListeners.push(({ method, worker }) => {
      if (method !== 'post' || worker !== undefined) return;
      this.#writesAfterPost = deployment.store.writes;
      this.#onPost?.();
    });
    deployment.rollbackListeners.push(() => this.#resendLost());
  }

  get inputs(): Input[] {
    return this.#acknowledged.map(({ input }) => input);
  }

  /** Starts the run with its first signal. */
  start(input: Input): Promise<void> {
    return this.#send(input, ROOT_ID);
  }

  sendAfter(delayMs: number, input: Input): void {
    void sleep(this.#deployment.server.env, delayMs).then(() => {
      this.#sending = this.#sending.then(() => this.#send(input));
    });
  }

  /** Returns the outcomes of the requests once no call is in flight. Rejects if one has failed. */
  async settled(): Promise<Map<string, string>> {
    await this.#sending;
    const replies = new Map<string, string>();
    for (const [value, reply] of this.#replies) replies.set(value, await reply);
    return replies;
  }

  async #send(input: Input, startWith?: string): Promise<void> {
    const { client, world, store } = this.#deployment;
    if (store.jobs.some(({ stage }) => stage === 'dead')) return;
    const atMs = world.nowMs;
    if (input.kind === 'signal' && this.#deployment.isEvent(input)) {
      await this.#deployment.stream.append([NOISE, input.value].map((body) => ({ key: ROOT_ID, body })));
      return void this.#acknowledged.push({ input: { ...input, atMs }, writes: 0 });
    }
    try {
      if (input.kind === 'cancel') {
        if (!(await client.cancel(ROOT_ID))) return;
      } else if (input.name !== REQUEST) await client.signal(ROOT_ID, input.name, input.value, { startWith });
      else if (!(await this.#request(input.value))) return;
      this.#acknowledged.push({ input: { ...input, atMs }, writes: this.#writesAfterPost });
    } catch (error) {
      if (Object(error).reason !== 'run-finished') throw error;
    }
  }

  /** Returns whether the request has been stored, without waiting for its reply. */
  #request(value: string): Promise<boolean> {
    const reply = this.#deployment.client
      .request<string>(ROOT_ID, REQUEST, value, { waitMaxMs: REPLY_MAX_MS })
      .catch((error: unknown) => String(Object(error).reason ?? error));
    this.#replies.set(value, reply);
    return new Promise((resolve) => {
      this.#onPost = () => resolve(true);
      void reply.then(() => resolve(false));
    });
  }

  /** They come in another order, so the inbox gets other records at the positions that a worker has read. */
  #resendLost(): void {
    const { store, dice } = this.#deployment;
    for (const { input, writes } of this.#acknowledged)
      if (writes > store.writes) this.sendAfter(dice.below(dice.pick([5, 500])), input);
    this.#acknowledged = this.#acknowledged.filter(({ writes }) => writes <= store.writes);
  }
}
