/**
 * A node that restarts with its disk at another node's address becomes an owner of that node's partitions, whose data
 * is on a different disk. The other owners may be in the same position, so synchronizing with them proves nothing.
 *
 * An inherited partition counts as complete once no other node has data of it to hand off, and too few nodes are
 * absent to hold an acknowledged write among themselves.
 */
import type { Env } from '@quorate/env';
import { majority } from '../placement/placement.ts';
import type { Ring } from '../placement/ring.ts';
import type { Holding } from '../replicas/holding.ts';
import type { Holdings } from '../replicas/holdings.ts';
import { type PartitionRpc, RequestType } from '../rpc/partition-rpc.ts';

const REQUEST_TIMEOUT_MS = 5000;

interface InheritedPartitionsOptions {
  readonly env: Pick<Env, 'clock'>;
  readonly ring: Ring;
  readonly rpc: PartitionRpc;
  readonly holdings: Holdings;
}

export class InheritedPartitions {
  readonly #options: InheritedPartitionsOptions;
  /** The number of disks before the restart. Addresses do not tell, because an absent node's may have been reused. */
  readonly #disks: number;
  readonly #startedAt: number;
  #isChecking = false;

  /** Incomplete copies count as inherited even at an unchanged address, since the last run may have inherited them. */
  constructor(options: InheritedPartitionsOptions, hasNewAddress: boolean) {
    this.#options = options;
    const { env, ring, rpc, holdings } = options;
    this.#disks = ring.storageNodes.filter(({ name }) => ring.named('owners').has(name)).length;
    this.#startedAt = env.clock.monotonic();
    for (const place of ring.heldBy(rpc.self))
      if (hasNewAddress || !holdings.at(place)?.wasWhole) holdings.inherit(place);
  }

  /** After `expiryMs`, or once a loss was accepted, only the disks of the `voters` are waited for. */
  async tick(voters: readonly string[], expiryMs: number): Promise<void> {
    if (this.#isChecking) return;
    this.#isChecking = true;
    const { env, holdings } = this.#options;
    const inherited = [...holdings].filter(({ isInherited }) => isInherited);
    const disks = env.clock.monotonic() - this.#startedAt < expiryMs ? this.#disks : 0;
    await Promise.all(inherited.map((holding) => this.#check(holding, voters, disks)));
    this.#isChecking = false;
  }

  async #check(holding: Holding, voters: readonly string[], disks: number): Promise<void> {
    const { ring, rpc } = this.#options;
    const { place } = holding;
    const placement = ring.at(place)!;
    const others = voters.filter((name) => !placement.owners.includes(name));
    const up = others.filter((name) => rpc.isUp(name));
    const needed = Math.max(others.length, disks - placement.owners.length) - majority(place.replicas) + 1;
    if (up.length < needed || others.includes(rpc.self) || !placement.owners.every((name) => rpc.isUp(name))) return;
    const responses = await Promise.all(
      up.map((name) => rpc.ask(name, RequestType.owed, place, new Uint8Array(0), REQUEST_TIMEOUT_MS)),
    );
    const haveData = responses.flatMap((response) => (response.kind === 'done' ? [response.body[0] === 1] : []));
    if (haveData.length < needed || haveData.includes(true) || ring.at(place) !== placement) return;
    holding.isInherited = false;
    holding.rise(placement, rpc.self);
  }
}
