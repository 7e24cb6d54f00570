/**
 * Marks the instances of a node as draining while the node is in maintenance or has a critical check. The mark is in
 * each instance's own record, so DNS and `mesh.fetch()` need not know about nodes.
 */
import type { Core } from '@quorate/cluster/core';
import type { RegistryEntry } from './instance-table.ts';
import { isNodeRecord, nodeRecordKey } from './nodes.ts';
import { Reconciler } from './reconciler.ts';
import { isAt, putInstance } from './record-writes.ts';
import type { DiscoveryEnv, RegistryView } from './registry-view.ts';

export class NodeDrain implements Disposable {
  readonly #core: Core;
  readonly #registry: RegistryView;
  readonly #reconciler: Reconciler;
  readonly #subscription: Disposable;
  /** The keys of the instances whose mark may be wrong. */
  readonly #suspects = new Set<string>();

  constructor(env: DiscoveryEnv, core: Core, registry: RegistryView) {
    this.#core = core;
    this.#registry = registry;
    this.#reconciler = new Reconciler(env, 'drain the instances of a node', (signal) => this.#mark(signal));
    this.#subscription = registry.subscribe({ changed: (keys) => this.#examine([...keys]) });
    this.#examine(registry.table.all.map(({ key }) => key));
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
    this.#reconciler[Symbol.dispose]();
  }

  #examine(keys: readonly string[]): void {
    const { table } = this.#registry;
    for (const key of keys.some(isNodeRecord) ? table.all.map((entry) => entry.key) : keys)
      if (this.#misMarked(key) !== undefined) this.#suspects.add(key);
    if (this.#suspects.size > 0) this.#reconciler.request();
  }

  #misMarked(key: string): RegistryEntry | undefined {
    const { table } = this.#registry;
    const entry = table.get(key);
    if (entry === undefined || entry.ttlMs !== undefined || entry.instance.node === '' || isNodeRecord(key)) return;
    return entry.instance.draining === table.isNodeDown(entry.instance.node) ? undefined : entry;
  }

  async #mark(signal: AbortSignal): Promise<boolean> {
    const registry = this.#registry;
    for (const key of this.#suspects) {
      const instance = this.#misMarked(key)?.instance;
      if (instance === undefined) continue;
      const compare = [key, nodeRecordKey(instance.node)].map((each) => isAt(each, registry.revisionsOf(each).record));
      const success = [putInstance(key, { ...instance, draining: !instance.draining })];
      await this.#core.write({ kind: 'txn', compare, success, failure: [] }, { signal });
    }
    await registry.sync();
    for (const key of this.#suspects) if (this.#misMarked(key) === undefined) this.#suspects.delete(key);
    return this.#suspects.size === 0;
  }
}
