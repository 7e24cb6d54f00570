import type { CallOptions, Core } from '@quorate/cluster/core';
import type { CallContext } from '../grpc/method.ts';
import type { ResponseHeader } from '../messages/kv.ts';
import { endOfTurn } from '../timers.ts';

/** Builds response headers. It reads the member's status at most once per event loop iteration. */
export class Headers {
  readonly #core: Core;
  #clusterId = 0;
  #memberId = 0;
  #raftTerm = 0;
  #fresh = false;

  constructor(core: Core) {
    this.#core = core;
  }

  at(revision: number): ResponseHeader {
    if (!this.#fresh) this.#refresh();
    return { clusterId: this.#clusterId, memberId: this.#memberId, revision, raftTerm: this.#raftTerm };
  }

  /** Returns a header with the current revision. */
  now(): ResponseHeader {
    return this.at(this.#core.status.revision);
  }

  #refresh(): void {
    const { clusterId, memberId, raft } = this.#core.status;
    this.#clusterId = clusterId;
    this.#memberId = memberId;
    this.#raftTerm = raft.term;
    this.#fresh = true;
    endOfTurn(() => {
      this.#fresh = false;
    });
  }
}

const NO_OPTIONS: CallOptions = {};

/**
 * The maximum time that a request waits for a majority, even with a longer client deadline. As in etcd, it is five
 * seconds plus two election timeouts. It lets a client fail over to another member before its own deadline.
 */
export const REQUEST_TIMEOUT_MS = 7000;

/** Converts the client's deadline to call options for the core, capped at `REQUEST_TIMEOUT_MS`. */
export function callOptions({ timeoutMs }: CallContext): CallOptions {
  return timeoutMs === undefined ? NO_OPTIONS : { timeoutMs: Math.min(timeoutMs, REQUEST_TIMEOUT_MS) };
}

/** Like `callOptions` but without the cap, for membership changes. A new member may have a lot of data to copy. */
export function changeOptions({ timeoutMs }: CallContext): CallOptions {
  return timeoutMs === undefined ? NO_OPTIONS : { timeoutMs };
}
