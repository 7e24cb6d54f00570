import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { CommonVersionCommand } from '../../commands/common-version.ts';
import type { CoreError } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import type { MemberRecord } from '../../protocol/requests.ts';

interface CommonVersionParts {
  readonly self: NodeId;
  /** Returns the common version in this node's state. */
  readonly present: () => number;
  readonly members: () => readonly MemberRecord[];
  /** Returns a member's protocol version, or `undefined` if it is not connected. */
  readonly versionOf: (member: NodeId) => number | undefined;
  readonly write: (command: CommonVersionCommand) => Promise<unknown>;
  /** Waits briefly, to give members time to connect. */
  readonly pause: () => Promise<void>;
}

/** How many times to call `pause` while a member is not connected, as is usual just after the cluster starts. */
const PAUSES_MAX = 20;

/**
 * Gates commands that earlier releases do not know. A member that skipped such a command would diverge permanently.
 *
 * The first use checks that all members support the version, and records that in the log. From then on, older nodes are
 * refused. The version is not raised earlier, so that a downgrade stays possible until then.
 */
export class CommonVersion {
  readonly #parts: CommonVersionParts;
  #raising: { readonly version: number; readonly done: Promise<void> } | undefined;

  constructor(parts: CommonVersionParts) {
    this.#parts = parts;
  }

  /** Whether commands from version `since` may be written. If not, call `raise` first. */
  has(since: number): boolean {
    return since <= this.#parts.present();
  }

  /**
   * Raises the common version, to `better` if all members support that and otherwise to `version`. Rejects with a
   * `CoreError` that names a member that is too old or unreachable.
   */
  async raise(version: number, better: number = version): Promise<void> {
    while (this.#raising !== undefined && this.#raising.version !== version) await this.#raising.done.catch(() => {});
    if (this.has(version)) return;
    if (this.#raising === undefined) {
      const done = this.#raise(version, better).finally(() => {
        this.#raising = undefined;
      });
      this.#raising = { version, done };
    }
    return this.#raising.done;
  }

  /** Raises the version only if that needs no waiting, and ignores failures. For optional features. */
  async raiseIfAllAreThere(version: number): Promise<void> {
    if (!this.has(version) && this.#rejection(version) === undefined) await this.raise(version).catch(() => {});
  }

  async #raise(version: number, better: number): Promise<void> {
    let rejection = this.#rejection(version);
    for (let paused = 0; paused < PAUSES_MAX && rejection?.retryable === true; paused++) {
      await this.#parts.pause();
      rejection = this.#rejection(version);
    }
    if (rejection !== undefined) throw rejection;
    const members = this.#parts.members().map(({ id }) => id);
    const common = this.#rejection(better) === undefined ? better : version;
    await this.#parts.write({ kind: 'common-version', version: common, members });
  }

  #rejection(version: number): CoreError | undefined {
    const { self, members, versionOf } = this.#parts;
    for (const { id, name } of members()) {
      const spoken = id === self ? version : versionOf(id as NodeId);
      if (spoken === undefined) {
        const detail = `the first use of this command needs all members, and ${name || id} cannot be reached`;
        return coreError('unhealthy-cluster', { detail });
      }
      if (spoken < version) {
        const detail = `${name || id} runs an earlier release that does not know this command: upgrade it`;
        return coreError('wrong-protocol', { detail });
      }
    }
    return undefined;
  }
}
