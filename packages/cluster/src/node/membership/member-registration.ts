import type { Env } from '@quorate/env';
import { after } from '@quorate/env/async';
import { NodeId } from '@quorate/patterns/consensus/raft';
import type { Core } from '../../core/core.ts';
import { CoreError } from '../../protocol/errors.ts';
import type { MemberRecord } from '../../protocol/requests.ts';

const CHECK_INTERVAL_MS = 250;

interface MemberRegistrationParts {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>;
  readonly core: Core;
  /** The record that this node should have. */
  readonly self: MemberRecord;
  /** Returns this node's replicated record, if any. */
  readonly recorded: () => MemberRecord | undefined;
  /** Whether to request promotion from learner to voter. */
  readonly promote: boolean;
}

/**
 * Completes a node's membership after it starts. It publishes the node's addresses if they changed, and requests
 * promotion to voter until that succeeds.
 */
export class MemberRegistration implements Disposable {
  readonly #parts: MemberRegistrationParts;
  #timer: Disposable | undefined;
  #stopped = false;
  /** The record is published only once, so that an operator's later changes are not overwritten. */
  #hasTold = false;

  constructor(parts: MemberRegistrationParts) {
    this.#parts = parts;
    this.#arm();
  }

  #arm(): void {
    if (this.#stopped) return;
    this.#timer = after(this.#parts.env, CHECK_INTERVAL_MS, () => this.#look());
  }

  #look(): void {
    const next = this.#next();
    if (next === undefined) return;
    next()
      .catch((error: unknown) => {
        if (!(error instanceof CoreError)) throw error;
        this.#parts.env.log.debug('member registration failed, retrying', {
          node: this.#parts.self.name,
          reason: error.message,
        });
      })
      .finally(() => this.#arm());
  }

  /** Returns the next step, or `undefined` when nothing is left to do. */
  #next(): (() => Promise<void>) | undefined {
    const { core, self, promote } = this.#parts;
    const { raft } = core.status;
    const id = NodeId.of(self.id);
    const { voters, learners } = raft.configuration;
    if (raft.leader === undefined || (!voters.includes(id) && !learners.includes(id))) return async () => {};
    if (!this.#hasTold && !this.#isKnown()) return () => this.#tell();
    if (promote && learners.includes(id)) return () => core.promoteMember(self.id);
    return undefined;
  }

  async #tell(): Promise<void> {
    const { core, self } = this.#parts;
    await core.write({ kind: 'member-put', member: self });
    this.#hasTold = true;
  }

  #isKnown(): boolean {
    const { self, recorded } = this.#parts;
    const known = recorded();
    return (
      known !== undefined &&
      known.name === self.name &&
      known.peerAddress === self.peerAddress &&
      known.clientUrls.join() === self.clientUrls.join()
    );
  }

  [Symbol.dispose](): void {
    this.#stopped = true;
    this.#timer?.[Symbol.dispose]();
  }
}
