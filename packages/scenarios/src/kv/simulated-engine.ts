import type { EngineChange, EngineEntry, RangeEngine } from '@quorate/cluster/ranges';
import type { Env } from '@quorate/env';
import { binaryFromBytes, Instant } from '@quorate/patterns/base';

const WRITE_MS_MAX = 10;

type Entries = Map<string, EngineEntry>;

/**
 * Storage engines that outlive their processes. A write is applied atomically at some moment before it resolves, so a
 * crash may or may not keep it. A marker file ties each engine to its simulated disk, so that a new disk has none.
 */
export class SimulatedEngines {
  readonly #byMachine = new Map<string, Entries>();

  /** Copies a machine's engine, and returns a function that puts the copy back. */
  copy(machine: string): () => void {
    const entries = new Map(this.#byMachine.get(machine));
    return () => void this.#byMachine.set(machine, entries);
  }

  async open(env: Env, machine: string, directory: string): Promise<RangeEngine> {
    if (!(await env.disk.exists(directory))) {
      this.#byMachine.set(machine, new Map());
      await env.disk.makeDirectory(directory);
    }
    await env.disk.syncDirectory(directory.slice(0, directory.lastIndexOf('/')));
    return engineOn(env, this.#byMachine.get(machine)!);
  }
}

function engineOn({ clock, timers, random }: Env, entries: Entries): RangeEngine {
  const stream = random.stream('engine');
  const pause = (): Promise<void> =>
    new Promise((resolve) => timers.at(Instant.add(clock.monotonic(), (stream.float() * WRITE_MS_MAX) / 2), resolve));
  return {
    get: (key) => entries.get(binaryFromBytes(key))?.value,
    scan(start, end, reverse) {
      const [low, high] = [binaryFromBytes(start), binaryFromBytes(end)];
      const keys = [...entries.keys()].filter((key) => low <= key && key < high).sort();
      return (reverse ? keys.reverse() : keys).map((key) => entries.get(key)!);
    },
    async write(changes: readonly EngineChange[]) {
      await pause();
      for (const { key, value } of changes) {
        if (value === undefined) entries.delete(binaryFromBytes(key));
        else entries.set(binaryFromBytes(key), { key, value });
      }
      await pause();
    },
    close: async () => {},
  };
}
