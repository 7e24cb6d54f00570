import { LruMap } from '@quorate/patterns/resilience';
import type { Context } from '../../../runtime/context.ts';
import type { StreamSettings } from '../options.ts';
import type { Feed } from '../reading/feed.ts';
import { Appender } from './appender.ts';
import { deadLettersOf, Log } from './log.ts';
import { Upkeep } from './upkeep.ts';

/** What all users of one stream in a coordinator share. */
export interface Handle<Tx> {
  readonly log: Log<Tx>;
  readonly upkeep: Upkeep<Tx>;
  readonly appender: Appender<Tx>;
  /** The end of the stream, which its live readers share. The first live reader creates it. */
  feed?: Feed<Tx>;
}

const REMEMBERED_MAX = 1000;

/**
 * Caches a handle for each stream and its options. So an application can call `shared.stream()` for every request, and
 * its appends are still merged and kept in order.
 */
export class Handles<Tx> {
  readonly #context: Context<Tx>;
  readonly #handles = new LruMap<Handle<Tx>>(REMEMBERED_MAX);

  constructor(context: Context<Tx>) {
    this.#context = context;
  }

  of(name: string, settings: StreamSettings): Handle<Tx> {
    const { partitions, keepMs, keepMaxMs, versioned, timeoutMs } = settings;
    const key = [partitions, keepMs, keepMaxMs, versioned, timeoutMs, name].join();
    let handle = this.#handles.get(key);
    if (handle === undefined) {
      const log = new Log(this.#context, name, { partitions, keepMs, keepMaxMs, versioned, timeoutMs });
      const upkeep = new Upkeep(log);
      handle = { log, upkeep, appender: new Appender(log, upkeep) };
      this.#handles.set(key, handle);
    }
    return handle;
  }

  /** The stream that receives the dead letters of a group. */
  deadLetters({ name, settings }: Log<Tx>, group: string): Handle<Tx> {
    return this.of(deadLettersOf(name, group), { timeoutMs: settings.timeoutMs });
  }
}
