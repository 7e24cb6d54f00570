/**
 * Wakes blocking queries when the index of their topic rises.
 *
 * The first change wakes them immediately. Further changes within `HOLD_MS` are delivered together at its end, so a
 * flapping instance costs each watcher a bounded number of responses.
 */
import { after } from '@quorate/env/async';
import type { Topic } from '../../discovery/instance-table.ts';
import type { DiscoveryEnv, RegistryView } from '../../discovery/registry-view.ts';

const HOLD_MS = 100;

interface Watcher {
  readonly index: number;
  wake(): void;
}

export class TopicWatchers implements Disposable {
  readonly #env: DiscoveryEnv;
  readonly #registry: RegistryView;
  readonly #subscription: Disposable;
  readonly #watchers = new Map<Topic, Set<Watcher>>();
  /** The topics that have changed within `HOLD_MS`, each with the timer that ends the hold. */
  readonly #holds = new Map<Topic, { readonly timer: Disposable; hasChanged: boolean }>();

  constructor(env: DiscoveryEnv, registry: RegistryView) {
    this.#env = env;
    this.#registry = registry;
    this.#subscription = registry.subscribe({
      changed: (_, topics) => {
        for (const topic of topics) this.#changed(topic);
      },
    });
  }

  /** Whether a query that has seen `index` can be answered now. */
  isDue(topic: Topic, index: number): boolean {
    return this.#registry.table.indexOf(topic) > index && this.#holds.get(topic)?.hasChanged !== true;
  }

  /** Calls `wake` once `isDue`, which must be false now. */
  watch(topic: Topic, index: number, wake: () => void): Disposable {
    const watcher = { index, wake };
    const watchers = this.#watchers.getOrInsertComputed(topic, () => new Set());
    watchers.add(watcher);
    return {
      [Symbol.dispose]: () => {
        if (watchers.delete(watcher) && watchers.size === 0) this.#watchers.delete(topic);
      },
    };
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
    for (const { timer } of this.#holds.values()) timer[Symbol.dispose]();
  }

  #changed(topic: Topic): void {
    const hold = this.#holds.get(topic);
    if (hold !== undefined) {
      hold.hasChanged = true;
      return;
    }
    const timer = after(this.#env, HOLD_MS, () => {
      const { hasChanged } = this.#holds.get(topic)!;
      this.#holds.delete(topic);
      if (hasChanged) this.#changed(topic);
    });
    this.#holds.set(topic, { timer, hasChanged: false });
    const index = this.#registry.table.indexOf(topic);
    for (const watcher of this.#watchers.get(topic) ?? []) if (index > watcher.index) watcher.wake();
  }
}
