/** An operator's access to the records and rows of one group. It needs none of the actors' code. */
import { type ActorStore, EngineError } from '@quorate/engines';
import type { Values } from '@quorate/engines/internal';
import { type Context, isTransient, randomId, withTimeout } from '@quorate/engines/internal';
import { sleep, sleepUnlessAborted } from '@quorate/env/async';
import { partitionOf } from '@quorate/patterns/partitioning';
import { ActorSystem } from '../actor-system.ts';
import { networkSettingsOf, settingsOf } from '../api/options.ts';
import { decodeDirectory } from '../directory/directory.ts';
import { commandKey, directoryKey } from '../directory/record-keys.ts';
import { actorOfRow } from '../runtime/keys.ts';
import { errorOf, isSuccess, type Outcome, resultOf } from '../runtime/messages.ts';
import { storeOf } from '../runtime/scope.ts';
import { type CommandStep, decodeCommand, encodeCommand } from './command-record.ts';
import { inspectGroup } from './inspect.ts';

const PAGE_KEYS = 1000;
/** Limits the size of a command's record. */
const STEPS_MAX = 50;
const COMMANDS_IN_FLIGHT_MAX = 256;
const POLL_MIN_MS = 50;
const POLL_MAX_MS = 500;
/** If the operator's process is killed while it stands in for a host, the next host waits this long. */
const STAND_IN_TTL_MS = 5000;
const HOST_CHECK_MS = 1000;

export class StoredGroup {
  readonly shards: number;
  readonly #context: Context<unknown>;
  readonly #store: ActorStore;
  readonly #name: string;
  readonly #timeoutMs: number;

  /** Rejects if no process has ever started this group. */
  static async open(context: Context<unknown>, name: string, timeoutMs: number): Promise<StoredGroup> {
    storeOf(context);
    const read = () => context.backend.records.get(directoryKey(name));
    const stored = await withTimeout(context.env, timeoutMs, 'reading the directory of the actors', read);
    if (stored === undefined)
      throw new EngineError('refused', `there is no group of actors named ${name}`, { reason: 'not-found' });
    return new StoredGroup(context, name, timeoutMs, decodeDirectory(stored.value).shards.length);
  }

  private constructor(context: Context<unknown>, name: string, timeoutMs: number, shards: number) {
    this.shards = shards;
    this.#context = context;
    this.#store = storeOf(context);
    this.#name = name;
    this.#timeoutMs = timeoutMs;
  }

  get values(): Values {
    return this.#context.values;
  }

  shardOf(row: string): number {
    return partitionOf(actorOfRow(row), this.shards);
  }

  async load(keys: readonly string[]): Promise<readonly (string | undefined)[]> {
    const rows = keys.map((key) => ({ shard: this.shardOf(key), key }));
    return rows.length === 0 ? [] : this.#request('loading actors', () => this.#store.load(this.#name, rows));
  }

  /** Yields the keys with a prefix in sorted chunks of about `chunkKeys`, from one shard or from all. */
  async *keys(prefix: string, chunkKeys: number, shard?: number): AsyncGenerator<string[], void> {
    const shards = shard === undefined ? Array.from({ length: this.shards }, (_, each) => each) : [shard];
    const chunk = new Set<string>();
    let cursor: string | undefined;
    do {
      const query = { shards, prefix, cursor, limit: PAGE_KEYS };
      const page = await this.#request('listing actors', () => this.#store.keys(this.#name, query));
      for (const key of page.keys) chunk.add(key);
      cursor = page.next;
      if (chunk.size < chunkKeys && cursor !== undefined) continue;
      yield [...chunk].sort();
      chunk.clear();
    } while (cursor !== undefined);
  }

  /**
   * Runs `work`, whose commands need a host. If none is running, or the lease of the last one expires meanwhile, this
   * process stands in as one without any types.
   */
  async withHost<T>(work: () => Promise<T>): Promise<T> {
    let standIn = await this.#standInIfNeeded();
    const done = new AbortController();
    const watch = async (): Promise<void> => {
      while (standIn === undefined) {
        await sleepUnlessAborted(this.#context.env, HOST_CHECK_MS, done.signal);
        if (done.signal.aborted) return;
        // A lasting failure makes the commands fail too.
        standIn = await this.#standInIfNeeded().catch(() => undefined);
      }
    };
    const watching = watch();
    try {
      return await work();
    } finally {
      done.abort();
      await watching;
      await standIn?.close(this.#timeoutMs);
    }
  }

  async #standInIfNeeded(): Promise<ActorSystem | undefined> {
    const context = this.#context;
    const [group] = await this.#request('listing the processes of the actors', async () =>
      inspectGroup(context, this.#name, await context.serverClock.read()),
    );
    if (group?.processes.some(({ status }) => status !== 'client' && status !== 'expired')) return undefined;
    const options = { group: this.#name, shards: this.shards, ttlMs: STAND_IN_TTL_MS };
    return ActorSystem.start(context, new Map(), settingsOf(options), networkSettingsOf(options));
  }

  /** Has the owners execute the steps, and returns those that have changed something. */
  async execute(steps: readonly CommandStep[]): Promise<CommandStep[]> {
    const open = new Map<number, CommandStep[]>();
    const commands: CommandStep[][] = [];
    for (const step of steps) {
      const shard = this.shardOf(step.actor);
      if ((open.get(shard)?.length ?? STEPS_MAX) >= STEPS_MAX) open.set(shard, commands[commands.push([]) - 1]!);
      open.get(shard)!.push(step);
    }
    const changed: CommandStep[] = [];
    while (commands.length > 0) {
      const results = await Promise.all(commands.splice(0, COMMANDS_IN_FLIGHT_MAX).map((each) => this.#send(each)));
      changed.push(...results.flat());
    }
    return changed;
  }

  async #send(steps: readonly CommandStep[]): Promise<CommandStep[]> {
    const { env, backend, serverClock } = this.#context;
    const key = commandKey(this.#name, this.shardOf(steps[0]!.actor), randomId(env).slice(0, 16));
    await serverClock.refresh();
    const deadline = env.clock.monotonic() + this.#timeoutMs;
    const value = encodeCommand({ expiresAt: Math.floor(serverClock.now() + this.#timeoutMs), steps });
    let { revision } = await this.#request('storing a command', () => backend.records.put(key, value, 0n));
    let outcomes: readonly Outcome[] | undefined;
    for (let polls = 1; outcomes === undefined && env.clock.monotonic() < deadline; polls++) {
      await sleep(env, Math.min(POLL_MAX_MS, POLL_MIN_MS * polls));
      const stored = await this.#request('reading a command', () => backend.records.get(key)).catch((error: unknown) =>
        isTransient(error) ? undefined : Promise.reject(error),
      );
      revision = stored?.revision ?? revision;
      outcomes = stored && decodeCommand(stored.value).outcomes;
    }
    // Otherwise the owner deletes it when it has expired.
    await this.#request('deleting a command', () => backend.records.put(key, undefined, revision)).catch(() => {});
    if (outcomes === undefined) {
      const message = `the process that owns ${steps[0]!.actor} has not executed the command within ${this.#timeoutMs} ms: the actor may be busy, or the process may have crashed`;
      throw new EngineError('timed-out', message, { outcome: 'unknown' });
    }
    const failure = outcomes.find((outcome) => !isSuccess(outcome));
    if (failure !== undefined) throw errorOf(failure, 'unknown');
    return steps.filter((_, index) => resultOf(outcomes[index]!) === true);
  }

  #request<T>(what: string, send: () => Promise<T>): Promise<T> {
    return withTimeout(this.#context.env, this.#timeoutMs, what, send);
  }
}
