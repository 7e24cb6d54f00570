import type { Env } from '@quorate/env';
import type { Instant } from '@quorate/patterns/base';
import type { ClientConnection, ClientHandler } from '../../transport/types.ts';
import type { Audit } from '../audit.ts';
import type { CoreBackend } from '../service/core-backend.ts';
import { LeaderAbsence } from '../service/leader-absence.ts';
import { ServedClient } from './served-client.ts';
import { WatchEncoder } from './watch-encoder.ts';

/** Between two times that all watches hear how far they have come. */
const PROGRESS_EVERY_MS = 5000;

/** Serves native clients. To be given to the transport as its `onClient`. */
export class NativeServer {
  readonly #env: Pick<Env, 'tasks' | 'log' | 'clock' | 'timers'>;
  readonly #backend: CoreBackend;
  readonly #audit: Audit | undefined;
  readonly #sessions: Set<ServedClient> = new Set();
  readonly #encoder: WatchEncoder = new WatchEncoder();
  /** Those with answers that have not been written yet. */
  readonly #dirty: Set<ServedClient> = new Set();
  readonly #subscription: Disposable;
  readonly #absence: LeaderAbsence;
  readonly #leaders: Disposable;
  #compactRevision: number;
  #progressAt: Instant | undefined;
  #stopped = false;

  /** `audit` hears what clients change. */
  constructor(env: Pick<Env, 'tasks' | 'log' | 'clock' | 'timers'>, backend: CoreBackend, audit?: Audit) {
    this.#env = env;
    this.#audit = audit;
    this.#backend = backend;
    this.#compactRevision = backend.compactRevision;
    // Answers to writes leave in the turn in which they were applied, and not a turn later.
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
   * A watch without events would begin anew, after its connection has ended, from where it once began, and that is about to be compacted: so its client
   * hears how far it has seen everything.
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
    });
    this.#sessions.add(session);
    return session;
  }

  /** Answers nothing more. Connections are the transport's to close. */
  stop(): void {
    this.#stopped = true;
    this.#subscription[Symbol.dispose]();
    this.#absence[Symbol.dispose]();
    this.#leaders[Symbol.dispose]();
    for (const session of [...this.#sessions]) session.closed();
  }
}
