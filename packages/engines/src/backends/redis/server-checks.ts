/**
 * Decides which features a server may hold. Caches and channels work on any server. Everything else needs one that
 * evicts nothing, and accepted work also needs one that survives a restart. A server that restricts scripts is refused
 * for the features that this affects.
 */

import type { BackendUse } from '../../ports/backend.ts';
import { Precondition } from '../../runtime/async/precondition.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import type { EngineError } from '../../runtime/errors/engine-error.ts';
import type { Warnings } from '../../runtime/warnings.ts';
import { codeOf, type RedisClient, type Run } from './client.ts';
import { type Database, NO_DATABASE } from './database.ts';
import { clusterEvictionRefusal, evictionRefusal, type OnEviction } from './eviction.ts';
import { keysIn } from './keys.ts';
import { persistenceRefusal } from './persistence.ts';
import { scriptOf } from './script.ts';
import { scriptRefusals } from './script-limits.ts';

/** Only selects the database. KEYS: any key, which selects the node in a cluster. */
const NOTHING = scriptOf('return 1');

export interface ServerCheckOptions {
  readonly env: EngineEnv;
  readonly warnings: Warnings;
  readonly client: RedisClient;
  readonly database: Database;
  /** Runs scripts without any check. */
  readonly run: Run;
  readonly prefix: string;
  readonly eviction: OnEviction | undefined;
  readonly persistence: 'refuse' | 'accept';
}

export class ServerChecks {
  /** Precedes every request. It reads the server's settings, but refuses none of them. */
  readonly inspected: Precondition = new Precondition(() => this.#inspect());
  /** Precedes requests whose keys must not be evicted. */
  readonly keepsKeys: Precondition = this.allowing('state');
  /** Precedes requests that store or claim work. */
  readonly keepsWork: Precondition = new Precondition(() => this.#expectPersistence());
  readonly #options: ServerCheckOptions;
  readonly #declared = new Set<BackendUse>();
  #restricted = new Map<BackendUse, EngineError>();
  #evicts: EngineError | undefined;
  #forgets: EngineError | undefined;

  constructor(options: ServerCheckOptions) {
    this.#options = options;
  }

  declare(use: BackendUse): void {
    this.#declared.add(use);
  }

  /** What the latest check has found against a use. */
  refusalOf(use: BackendUse): EngineError | undefined {
    const evicts = use === 'cache' ? undefined : this.#evicts;
    return evicts ?? this.#restricted.get(use) ?? (use === 'work' ? this.#forgets : undefined);
  }

  /** Returns a check that precedes the requests of a use. */
  allowing(use: Exclude<BackendUse, 'work'>): Precondition {
    return new Precondition(async () => {
      await (this.refusalOf(use) === undefined ? this.inspected.check() : this.#inspect());
      const refusal = this.refusalOf(use);
      if (refusal !== undefined) throw refusal;
    });
  }

  /** Rejects if the server cannot hold a feature that has been declared. */
  async prepare(): Promise<void> {
    // The operator may have changed the settings since they were refused.
    const wasRefused = this.refusalOf('work') !== undefined || this.#restricted.size > 0;
    await (wasRefused ? this.#inspect() : this.inspected.check());
    for (const use of this.#declared) {
      const refusal = this.refusalOf(use);
      if (refusal !== undefined) throw refusal;
    }
  }

  async #inspect(): Promise<void> {
    const { env, warnings, client, database, run, prefix, eviction, persistence } = this.#options;
    // A user that only shares data may have access to the keys of stores alone.
    const keys = [keysIn(prefix).last, `{${prefix}/0}`];
    if (database.pinned !== undefined)
      await run(NOTHING, keys.slice(0, 1)).catch((error: EngineError) => {
        if (error.retryable || codeOf(error.cause) === NO_DATABASE) throw error;
      });
    this.#evicts =
      (await evictionRefusal(run, keys, eviction, warnings)) ??
      (await clusterEvictionRefusal(env, client, eviction, warnings));
    await database.check();
    this.#restricted = await scriptRefusals(run, keys[0]!);
    if (persistence === 'refuse') this.#forgets = await persistenceRefusal(run, prefix, 'other');
  }

  async #expectPersistence(): Promise<void> {
    const { run, prefix, persistence } = this.#options;
    await this.keepsKeys.check();
    if (persistence === 'refuse') this.#forgets = await persistenceRefusal(run, prefix, 'work');
    if (this.#forgets !== undefined) throw this.#forgets;
  }
}
