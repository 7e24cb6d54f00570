/** A fully replicated map of registers for the store's own metadata, with synchronous access. */
import { type Json, latestFirst } from '@quorate/patterns/crdt';
import type { DataHost } from '../../data-host.ts';
import { encodeState } from '../../records/entry.ts';
import { kinds, registerType, type States } from '../../records/kinds.ts';
import type { Namespace } from '../../records/namespace.ts';

export class MetadataMap {
  readonly #host: DataHost;
  readonly #space: Namespace<'register'>;

  constructor(host: DataHost, namespace: string) {
    this.#host = host;
    this.#space = host.records.namespace(namespace, 'register');
  }

  get names(): string[] {
    return this.#space.keys;
  }

  /** Returns all concurrently written values, latest first. */
  all(name: string): Json[] {
    return latestFirst(registerType.value(this.#host.records.state(this.#space, name)));
  }

  set(name: string, value: Json): void {
    const written = { atMs: Math.floor(this.#host.wallMs()), value };
    this.#change(name, (state) => registerType.set(state, written, this.#host.actor));
  }

  remove(name: string): void {
    this.#change(name, kinds.register.clear);
  }

  onChange(listener: (name: string) => void): void {
    this.#host.records.onChange(this.#space.name, listener);
  }

  #change(key: string, make: (state: States['register']) => States['register']): void {
    const { records, replicator } = this.#host;
    const { name: namespace, kind } = this.#space;
    const delta = make(records.state(this.#space, key));
    records.merge(this.#space, key, delta);
    void replicator.spread({ namespace, kind, key, state: encodeState({ kind, state: delta }) }, { copies: 1 }, 1);
  }
}
