import type { Env } from '@quorate/env';
import type { CoreUsers } from '../../core/core.ts';
import { asCoreError, coreError } from '../../protocol/messages.ts';
import { Waiter, WaitingList } from '../../protocol/waiting-list.ts';
import type { ClientRequest, Reply } from '../protocol/messages.ts';
import type { SendToRanges } from './range-caller.ts';

const CALLS_MAX = 65_536;

/**
 * Gives calls from a node's own process what a connection gives a client's: a timeout, a signal, a bound and an end.
 */
export class LocalCalls {
  readonly #calls: WaitingList;
  readonly #serve: (request: ClientRequest, users: CoreUsers | undefined) => Promise<Reply>;

  constructor(
    env: Pick<Env, 'clock' | 'timers'>,
    serve: (request: ClientRequest, users: CoreUsers | undefined) => Promise<Reply>,
  ) {
    this.#calls = new WaitingList(env, CALLS_MAX);
    this.#serve = serve;
  }

  /** Sends requests with the permissions that `users` enforces. */
  senderFor(users: CoreUsers | undefined): SendToRanges {
    return (request, options) => {
      const call = new Waiter<Reply>(request.kind);
      const refusal = this.#calls.enter(call, options, options.timeoutMs);
      if (refusal !== undefined) return Promise.reject(refusal);
      try {
        void this.#serve(request, users).then((reply) => call.resolve(reply));
        if (request.kind === 'commit') call.outcome = 'unknown';
      } catch (error) {
        call.reject(asCoreError(error));
      }
      return call.promise;
    };
  }

  stop(): void {
    this.#calls.stop(({ outcome }) => coreError('stopped', { outcome }));
  }
}
