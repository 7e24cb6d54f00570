import type { Env } from '@quorate/env';
import { connect } from '../../client/client.ts';
import { LeaderAbsence } from '../../core/service/leader/leader-absence.ts';
import type { LeaderView } from '../../core/service/leader/leader-view.ts';
import { CoreError } from '../../protocol/errors.ts';
import type { MemberRecord } from '../../protocol/requests.ts';
import type { CoreNodeConfig } from '../config.ts';

const TIMEOUT_MS = 2000;

interface AddressRepairParts {
  readonly env: Env;
  readonly view: LeaderView;
  readonly clusterId: number;
  /** The record that this node should have. */
  readonly self: MemberRecord;
  /** The members as far as this node knows, including itself. */
  readonly members: () => readonly MemberRecord[];
  /** Whether other members have another history, which this node must not write to. */
  readonly hasRivals: () => boolean;
  readonly config: Pick<CoreNodeConfig, 'join' | 'joinUser'>;
}

/**
 * Corrects this node's address in the cluster if the node was restarted with a new one and no leader reaches it.
 *
 * `MemberRegistration` cannot do that, because a node learns of the leader only when the leader connects to its
 * recorded address. This connects as a client instead.
 */
export class AddressRepair implements Disposable {
  readonly #parts: AddressRepairParts;
  readonly #absence: LeaderAbsence;
  #state: 'idle' | 'repairing' | 'done' = 'idle';
  #hasWarned = false;

  constructor(parts: AddressRepairParts) {
    this.#parts = parts;
    this.#absence = new LeaderAbsence(parts.env, parts.view, () => void this.#check());
  }

  async #check(): Promise<void> {
    const { env, self, members, hasRivals } = this.#parts;
    const recorded = members().find(({ id }) => id === self.id)?.peerAddress;
    if (this.#state !== 'idle' || recorded === undefined || recorded === self.peerAddress || hasRivals()) return;
    const fields = { node: self.name, recorded, address: self.peerAddress };
    this.#state = 'repairing';
    try {
      await this.#update();
      this.#state = 'done';
      env.log.info("this node's address in the cluster was updated", fields);
    } catch (error) {
      if (!(error instanceof CoreError)) throw error;
      if (this.#state !== 'repairing') return;
      this.#state = 'idle';
      if (this.#hasWarned) return;
      this.#hasWarned = true;
      env.log.warn('the cluster has another address for this node: correct it with quorate member update', {
        ...fields,
        reason: error.message,
      });
    }
  }

  async #update(): Promise<void> {
    const { env, clusterId, self, members, config } = this.#parts;
    const others = members().flatMap(({ id, peerAddress }) => (id === self.id ? [] : peerAddress));
    const endpoints = [...new Set([...(config.join ?? []), ...others])];
    if (endpoints.length === 0) return;
    const options = { env, endpoints, clusterId, timeoutMs: TIMEOUT_MS, name: self.name, ...config.joinUser };
    await using client = await connect(options);
    if (this.#state === 'repairing') await client.cluster.updateMember(self);
  }

  [Symbol.dispose](): void {
    this.#state = 'done';
    this.#absence[Symbol.dispose]();
  }
}
