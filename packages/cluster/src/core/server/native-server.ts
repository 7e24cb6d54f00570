import type { Env } from '@quorate/env';
import type { Instant } from '@quorate/patterns/base';
import type { ClientConnection, ClientHandler } from '../../transport/types.ts';
import type { Audit } from '../audit.ts';
import type { CoreBackend } from '../service/core-backend.ts';
import { LeaderAbsence } from '../service/leader/leader-absence.ts';
import { ServedClient, type ServeKv } from './served-client.ts';
import { WatchEncoder } from './watch-encoder.ts';

/** Minimum interval between progress messages to all watches. */
const PROGRESS_EVERY_MS = 5000;

/** Serves native clients. Pass `accept` to the transport as `onClient`. */
export class NativeServer {
  readonly #env: Pick<Env, 'tasks' | 'log' | 'clock' | 'timers'>;
  readonly #backend: CoreBackend;
  readonly #audit: Audit | undefined;
  readonly #serveKv: ServeKv | undefined;
  readonly #sessions: Set<ServedClient> = new Set();
  readonly #encoder: WatchEncoder = new WatchEncoder();
  /** Clients with buffered responses. */
  readonly #dirty: Set<ServedClient> = new Set();
  readonly #subscription: Disposable;
  readonly #absence: LeaderAbsence;
  readonly #leaders: Disposable;
  #compactRevision: number;
  #progressAt: Instant | undefined;
  #stopped = false;

  /** `audit` receives an entry for each change that a client requests, and for each authorisation failure. */
  constructor(
    env: Pick<Env, 'tasks' | 'log' | 'clock' | 'timers'>,
    backend: CoreBackend,
    audit?: Audit,
    serveKv?: ServeKv,
  ) {
    this.#serveKv = serveKv;
    this.#env = env;
    this.#audit = audit;
    this.#backend = backend;
    this.#compactRevision = backend.compactRevision;
    // Flush write responses in the turn that applied them, instead of one turn later.
    this.#subscription = backend.onApplied(() => {
      for (const session of this.#dirty) session.flush();
      if (backend.compactRevision !== this.#compactRevision) this.#compacted();
    });
    this.#absence = new LeaderAbsence(env, backend.view, () => {
      for (const session of this.#sessions) session.endWatches();
    });
    this.#leaders = backend.view.onChange(() => {
      if (backend.view.leader === undefined) for (const session of this.#sessions) session.leaderLost();
    });
  }

  /**
   * Sends progress messages after a compaction. Otherwise an idle watch would resume from its compacted start revision
   * after a reconnect, and fail.
   */
  #compacted(): void {
    this.#compactRevision = this.#backend.compactRevision;
    const now = this.#env.clock.monotonic();
    if (this.#progressAt !== undefined && now - this.#progressAt < PROGRESS_EVERY_MS) return;
    this.#progressAt = now;
    for (const session of this.#sessions) session.tellProgress();
  }

  get clientCount(): number {
    return this.#sessions.size;
  }

  accept(connection: ClientConnection): ClientHandler | undefined {
    if (this.#stopped) return undefined;
    const session: ServedClient = new ServedClient({
      env: this.#env,
      backend: this.#backend,
      encoder: this.#encoder,
      connection,
      gone: () => this.#sessions.delete(session),
      dirty: this.#dirty,
      audit: this.#audit,
      serveKv: this.#serveKv,
    });
    this.#sessions.add(session);
    return session;
  }

  /** Stops serving. The transport closes the connections. */
  stop(): void {
    this.#stopped = true;
    this.#subscription[Symbol.dispose]();
    this.#absence[Symbol.dispose]();
    this.#leaders[Symbol.dispose]();
    for (const session of [...this.#sessions]) session.closed();
  }
}
