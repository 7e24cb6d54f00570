import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { CommonVersionCommand } from '../../../commands/common-version.ts';
import type { CoreError } from '../../../protocol/errors.ts';
import { coreError } from '../../../protocol/messages.ts';
import type { MemberRecord } from '../../../protocol/requests.ts';
import { PROTOCOL_VERSION, PROTOCOL_VERSION_MIN } from '../../../wire/index.ts';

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
 * The protocol version that all members support, as recorded in the log. It gates newer commands, because a member
 * that skipped one would diverge permanently. Once it is raised, nodes of an older version are refused.
 *
 * Every log starts at version 1. The leader raises it as soon as it can, and so does a command that cannot wait.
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

  /** Raises the common version. Rejects with a `CoreError` that names a member that is too old or unreachable. */
  async raise(since: number): Promise<void> {
    const version = Math.max(since, PROTOCOL_VERSION_MIN);
    while (this.#raising !== undefined && this.#raising.version !== version) await this.#raising.done.catch(() => {});
    if (this.has(version)) return;
    if (this.#raising === undefined) {
      const done = this.#raise(version).finally(() => {
        this.#raising = undefined;
      });
      this.#raising = { version, done };
    }
    return this.#raising.done;
  }

  /**
   * Moves the cluster to this release's version, retrying while `isLeading` holds. `catchUp` waits until this node has
   * applied its log, which may have raised the version already. Never rejects.
   */
  async adoptNewest(isLeading: () => boolean, catchUp: () => Promise<void>): Promise<void> {
    while (isLeading() && !this.has(PROTOCOL_VERSION)) {
      try {
        const version = this.#rejection(PROTOCOL_VERSION) === undefined ? PROTOCOL_VERSION : PROTOCOL_VERSION_MIN;
        if (this.has(version)) {
          await this.#parts.pause();
          continue;
        }
        await catchUp();
        await this.raise(version);
      } catch {
        if (isLeading()) await this.#parts.pause();
      }
    }
  }

  async #raise(version: number): Promise<void> {
    let rejection = this.#rejection(version);
    for (let paused = 0; paused < PAUSES_MAX && rejection?.retryable === true; paused++) {
      await this.#parts.pause();
      rejection = this.#rejection(version);
    }
    if (rejection !== undefined) throw rejection;
    const members = this.#parts.members().map(({ id }) => id);
    await this.#parts.write({ kind: 'common-version', version, members });
  }

  #rejection(version: number): CoreError | undefined {
    // The handshake refuses every older node, so absent members need not be asked.
    if (version <= PROTOCOL_VERSION_MIN) return undefined;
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
