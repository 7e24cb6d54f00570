import { Outbox } from '@quorate/patterns/transactions';
import type { Fence } from '../../ports/backend.ts';
import type {
  AsideMessage,
  NumberedMessage,
  OutboxMessage,
  OutboxStatus,
  OutboxStore,
} from '../../ports/outbox-store.ts';
import { countFitting, cutAt } from '../../ports/outbox-store.ts';
import { Notifier } from '../../runtime/async/notifier.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { MemoryLeases } from './memory-leases.ts';

/** Outboxes within one process. There are no transactions, so a message is visible as soon as it is sent. */
export class MemoryOutboxes implements OutboxStore<never> {
  readonly #leases: MemoryLeases;
  readonly #outboxes = new Map<string, Outbox<OutboxMessage>>();
  /** Dead letters by id, without the messages that they block. */
  readonly #aside = new Map<string, AsideMessage>();
  readonly #notifier = new Notifier();

  constructor(leases: MemoryLeases) {
    this.#leases = leases;
  }

  async append(_tx: never, outbox: string, messages: readonly OutboxMessage[]): Promise<void> {
    const stored = this.#outbox(outbox);
    this.#notifier.notify(outbox);
    for (const message of messages)
      if (stored.append(message.key, message) === undefined)
        throw new EngineError(
          'unavailable',
          `outbox ${outbox} is full: check that its relay is running and delivering`,
        );
  }

  async read(
    outbox: string,
    position: number,
    limit: number,
    under: Fence,
    key: string | undefined,
    _readTo?: number,
    sizeMax?: number,
  ): Promise<readonly NumberedMessage[]> {
    this.#leases.check(under);
    return this.readOf(outbox, position, limit, key === undefined ? undefined : [key], sizeMax);
  }

  async readOf(
    outbox: string,
    position: number,
    limit: number,
    keys: readonly string[] | undefined,
    sizeMax: number = Number.POSITIVE_INFINITY,
  ): Promise<readonly NumberedMessage[]> {
    const found = this.#outbox(outbox)
      .after(position, limit, keys)
      .map((entry) => ({ ...entry.message, position: entry.position }));
    const sizes = found.map(({ body }) => body.length);
    const count = countFitting(sizes, sizeMax);
    return count < found.length ? cutAt(found, count) : found;
  }

  async remove(outbox: string, positions: readonly number[]): Promise<void> {
    for (const position of positions) this.#outbox(outbox).remove(position);
  }

  async park(outbox: string, position: number, holdsKey: boolean, why: string, under: Fence): Promise<boolean> {
    this.#leases.check(under);
    const [entry] = this.#outbox(outbox).after(position - 1, 1);
    if (entry?.position !== position) return this.#outbox(outbox).park(position, holdsKey, why);
    this.#outbox(outbox).park(position, holdsKey, why);
    this.#aside.set(entry.message.id, { ...entry.message, position, why, holdsKey });
    return true;
  }

  async parked(
    outbox: string,
    limit: number,
    sizeMax: number = Infinity,
    after: number = 0,
  ): Promise<readonly AsideMessage[]> {
    const entries = [...this.#outbox(outbox).parked.values()].flatMap((parked) => parked.entries);
    const aside = entries.sort((a, b) => a.position - b.position).map(({ message }) => this.#aside.get(message.id));
    const letters = aside
      .filter((each) => each !== undefined)
      .filter(({ position }) => position > after)
      .slice(0, limit);
    const sizes = letters.map(({ body }) => body.length);
    return letters.slice(0, countFitting(sizes, sizeMax));
  }

  async list(): Promise<readonly OutboxStatus[]> {
    const all = [...this.#outboxes].map(([name, outbox]) => {
      const entries = [...outbox.parked.values()].flatMap((parked) => parked.entries);
      const parked = entries.filter(({ message }) => this.#aside.has(message.id)).length;
      return { name, waiting: outbox.size + entries.length - parked, parked };
    });
    return all.filter(({ waiting, parked }) => waiting + parked > 0).sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  async unpark(
    outbox: string,
    key: string,
    drops: boolean,
    through: number = Number.MAX_SAFE_INTEGER,
  ): Promise<number> {
    const stored = this.#outbox(outbox);
    const entries = stored.parked.get(key)?.entries ?? [];
    if (entries.some(({ message, position }) => position > through && this.#aside.has(message.id))) return 0;
    const ids = new Set(entries.map(({ message }) => message.id).filter((id) => this.#aside.delete(id)));
    const count = stored.unpark(key);
    if (drops)
      for (const { position, message } of stored.after(0, stored.size).slice(-count))
        if (ids.has(message.id)) stored.remove(position);
    this.#notifier.notify(outbox);
    return ids.size;
  }

  wakeups(outbox: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#notifier.listen(outbox, signal);
  }

  #outbox(name: string): Outbox<OutboxMessage> {
    return this.#outboxes.getOrInsertComputed(
      name,
      () => new Outbox<OutboxMessage>({ parkedMax: Number.POSITIVE_INFINITY }),
    );
  }
}
