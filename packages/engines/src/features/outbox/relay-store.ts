import type { OutboxRelayEffect } from '@quorate/patterns/transactions';
import { cutAt, type NumberedMessage } from '../../ports/outbox-store.ts';
import { retry } from '../../runtime/async/retry.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { ReadSize } from './read-size.ts';
import { type RelayConfig, STORE_TIMEOUT_MS } from './relay-config.ts';
import type { RelayWarnings } from './relay-warnings.ts';

const DELETE_RETRY_MS = 1000;

type Effect<Kind> = OutboxRelayEffect<NumberedMessage> & { readonly kind: Kind };

/** What the store needs to know from its relay, and tells it. */
export interface RelayStoreOwner {
  isRunning(): boolean;
  /** The positions in the table no longer match those that the relay has read. */
  stale(): void;
  /** A request has failed permanently. */
  failed(error: unknown): void;
}

/** The requests of one relay to the outbox table. Those that return undefined have failed, and may be repeated. */
export class RelayStore<Tx> {
  readonly #config: RelayConfig<Tx>;
  readonly #lease: LockHandle<Tx>;
  readonly #warnings: RelayWarnings;
  readonly #owner: RelayStoreOwner;
  readonly #readSize = new ReadSize();
  /** The highest position that has been read. */
  #readTo = 0;
  #queue: Promise<unknown> = Promise.resolve();
  /** Delivered, but not yet deleted. */
  readonly #delivered: NumberedMessage[] = [];
  #deleting: Promise<void> | undefined;

  constructor(config: RelayConfig<Tx>, lease: LockHandle<Tx>, warnings: RelayWarnings, owner: RelayStoreOwner) {
    this.#config = config;
    this.#lease = lease;
    this.#warnings = warnings;
    this.#owner = owner;
  }

  /** Serialises reading and dead-lettering, because a read must see which keys are blocked. */
  exclusively<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(work);
    this.#queue = result.catch(() => {});
    return result;
  }

  /** Resolves when the work passed to `exclusively` so far has ended. */
  idle(): Promise<unknown> {
    return this.#queue;
  }

  async read({ after, limit, key, keys }: Effect<'read'>): Promise<readonly NumberedMessage[] | undefined> {
    const { context, store, name } = this.#config;
    const [size, sentAt] = [this.#readSize, context.env.clock.monotonic()];
    const rows = Math.min(limit, size.rows);
    const onlyKeys = key === undefined ? keys : [key];
    const found = await this.#tryRequest(onlyKeys === undefined ? 'reading' : 'reading keys of', () =>
      onlyKeys === undefined
        ? store.read(name, after, rows, this.#lease, key, this.#readTo, size.bytes)
        : store.readOf(name, after, rows, onlyKeys, size.bytes),
    );
    if (found === undefined) return void size.failed();
    size.succeeded(found, context.env.clock.monotonic() - sentAt);
    const messages = cutAt(found, rows);
    this.#readTo = Math.max(this.#readTo, messages.at(-1)?.position ?? 0);
    return messages;
  }

  async readOldest(): Promise<NumberedMessage | undefined> {
    const { store, name } = this.#config;
    return (await this.#tryRequest('reading', () => store.read(name, 0, 1, this.#lease, undefined, this.#readTo)))?.[0];
  }

  /** Returns whether the message was still in the table. `key` is its key, if that is known. */
  deadLetter({ position, holdsKey, why }: Effect<'park'>, key: string | undefined): Promise<boolean | undefined> {
    const { context, store, name } = this.#config;
    return this.#tryRequest('dead-lettering in', async () => {
      // Unblocking a key gives all its rows new positions. Delivered ones would then look new to the receiver.
      const delivered = holdsKey ? this.#delivered.filter((each) => key === undefined || each.key === key) : [];
      if (delivered.length > 0) await this.#delete(delivered);
      return (await store.park(name, position, holdsKey, context.values.encodeText(why), this.#lease)) !== false;
    });
  }

  /** Deletes a delivered message in the background. If that never succeeds, the next relay delivers it again. */
  deleteSoon(message: NumberedMessage): void {
    this.#delivered.push(message);
    this.#deleting ??= this.#deleteDelivered();
  }

  isBeingDeleted({ id }: NumberedMessage): boolean {
    return this.#delivered.some((each) => each.id === id);
  }

  /** Resolves when the delivered messages have been deleted, or the attempt has been given up. */
  async deleted(): Promise<void> {
    await this.#deleting;
  }

  async #deleteDelivered(): Promise<void> {
    const deleteBatch = async (): Promise<void> => {
      const batch = [...this.#delivered];
      await this.#request('deleting from', () => this.#delete(batch));
      this.#delivered.splice(0, batch.length);
    };
    const retryIf = (error: unknown): boolean => isTransient(error) && this.#owner.isRunning();
    // Let the deliveries that end in the same tick join the first batch.
    await undefined;
    try {
      while (this.#delivered.length > 0)
        await retry(this.#config.context.env, deleteBatch, { delayMs: DELETE_RETRY_MS, retryIf });
    } catch (error) {
      // Without this, every later relay would repeat all deliveries, and nothing would say why.
      if (!isTransient(error)) this.#owner.failed(error);
    }
    this.#deleting = undefined;
  }

  #delete(messages: readonly NumberedMessage[]): Promise<void> {
    const [positions, ids] = [messages.map(({ position }) => position), messages.map(({ id }) => id)];
    return this.#config.store.remove(this.#config.name, positions, ids);
  }

  async #tryRequest<T>(what: string, send: () => Promise<T>): Promise<T | undefined> {
    try {
      return await this.#request(what, send);
    } catch (error) {
      const code = error instanceof EngineError ? error.code : undefined;
      if (code === 'mismatch') this.#owner.stale();
      // A lost lease is reported by its own signal.
      else if (!isTransient(error) && code !== 'lease-lost') this.#owner.failed(error);
      return undefined;
    }
  }

  async #request<T>(what: string, send: () => Promise<T>): Promise<T> {
    const { context, name } = this.#config;
    const sentAt = context.env.clock.monotonic();
    try {
      const response = await withTimeout(context.env, STORE_TIMEOUT_MS, `${what} outbox ${name}`, send);
      this.#warnings.requestSucceeded(what);
      return response;
    } catch (error) {
      if (isTransient(error) && !this.#lease.signal.aborted) this.#warnings.requestFailed(what, sentAt, error);
      throw error;
    }
  }
}
