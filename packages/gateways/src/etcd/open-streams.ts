import type { Core } from '@quorate/cluster/core';
import { CoreError } from '@quorate/cluster/core';
import type { CallContext, Method, ServerStream } from './grpc/method.ts';
import { every } from './timers.ts';

/**
 * Whether the call has the metadata `hasleader: true`, which asks to fail instead of waiting while there is no leader.
 */
function requiresLeader(context: CallContext): boolean {
  return context.metadata('hasleader') === 'true';
}

const noLeader = (): CoreError => new CoreError('no-leader', 'no leader is known', { retryable: true });

/**
 * Tracks open streams in order to end them. Streams that require a leader fail after `toleranceMs` without one, and all
 * streams fail when the gateway closes.
 */
export class OpenStreams implements Disposable {
  readonly #core: Core;
  readonly #toleranceMs: number;
  readonly #streams = new Set<ServerStream<unknown>>();
  readonly #timer: NodeJS.Timeout;
  #missingSince: number | undefined;

  constructor(core: Core, toleranceMs: number) {
    this.#core = core;
    this.#toleranceMs = toleranceMs;
    this.#timer = every(toleranceMs / 6, () => this.#check());
    this.#timer.unref();
  }

  /** @throws CoreError `no-leader` for a call that requires a leader while there is none. */
  readonly admit = (context: CallContext): void => {
    if (requiresLeader(context) && this.#core.status.raft.leader === undefined) throw noLeader();
  };

  /** Wraps a streaming method so that its streams are tracked. */
  guard(method: Method): Method {
    if (method.kind === 'unary') return method;
    return {
      ...method,
      open: (stream) => {
        const listener = method.open(stream);
        this.#streams.add(stream);
        return {
          message: (request) => listener.message(request),
          ended: () => listener.ended(),
          drained: () => listener.drained(),
          closed: () => {
            this.#streams.delete(stream);
            listener.closed();
          },
        };
      },
    };
  }

  #check(): void {
    if (this.#core.status.raft.leader !== undefined) {
      this.#missingSince = undefined;
      return;
    }
    const now = performance.now();
    this.#missingSince ??= now;
    if (now - this.#missingSince < this.#toleranceMs) return;
    for (const stream of [...this.#streams]) if (requiresLeader(stream.context)) stream.fail(noLeader());
  }

  /** Ends every stream. */
  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    const stopped = new CoreError('stopped', 'the gateway is closing', { retryable: true });
    for (const stream of [...this.#streams]) stream.fail(stopped);
  }
}
