/**
 * A process that comes back with its disk under the name of another is an owner of what that one has kept, on a disk that is elsewhere now. So may the other owners be: then it
 * proves nothing to have heard them all. It does once nobody else has anything to hand over, and too few are away to have a write among themselves.
 */
import type { Env } from '@quorate/env';
import { majority } from '../placement/placement.ts';
import type { Ring } from '../placement/ring.ts';
import type { Holding } from '../replicas/holding.ts';
import type { Holdings } from '../replicas/holdings.ts';
import { type PartitionRpc, RequestType } from '../rpc/partition-rpc.ts';

const ASK_MS = 5000;

interface InheritedPartitionsOptions {
  readonly env: Pick<Env, 'clock'>;
  readonly ring: Ring;
  readonly rpc: PartitionRpc;
  readonly holdings: Holdings;
}

export class InheritedPartitions {
  readonly #options: InheritedPartitionsOptions;
  /** How many disks there were. Names do not tell: that of one who is missing may be another's by now, whose own is given up. */
  readonly #disks: number;
  readonly #since: number;
  #isAsking = false;

  /** Under its old name too, where it was not whole: it may have been an heir when it stopped. */
  constructor(options: InheritedPartitionsOptions, isRenamed: boolean) {
    this.#options = options;
    const { env, ring, rpc, holdings } = options;
    this.#disks = ring.keepers.filter(({ name }) => ring.named('owners').has(name)).length;
    this.#since = env.clock.monotonic();
    for (const place of ring.heldBy(rpc.self)) if (isRenamed || !holdings.at(place)?.wasWhole) holdings.inherit(place);
  }

  /** `awaited`: who takes part, and is not given up. */
  async look(awaited: readonly string[], giveUpMs: number): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const inherited = [...this.#options.holdings].filter(({ isInherited }) => isInherited);
    const disks = this.#options.env.clock.monotonic() - this.#since < giveUpMs ? this.#disks : 0;
    await Promise.all(inherited.map((holding) => this.#ask(holding, awaited, disks)));
    this.#isAsking = false;
  }

  async #ask(holding: Holding, awaited: readonly string[], disks: number): Promise<void> {
    const { ring, rpc } = this.#options;
    const { place } = holding;
    const placement = ring.at(place)!;
    const others = awaited.filter((name) => !placement.owners.includes(name));
    const up = others.filter((name) => rpc.isUp(name));
    const needed = Math.max(others.length, disks - placement.owners.length) - majority(place.replicas) + 1;
    if (up.length < needed || others.includes(rpc.self) || !placement.owners.every((name) => rpc.isUp(name))) return;
    const answers = await Promise.all(
      up.map((name) => rpc.ask(name, RequestType.owed, place, new Uint8Array(0), ASK_MS)),
    );
    const owes = answers.flatMap((answer) => (answer.kind === 'done' ? [answer.body[0] === 1] : []));
    if (owes.length < needed || owes.includes(true) || ring.at(place) !== placement) return;
    holding.isInherited = false;
    holding.rise(placement, rpc.self);
  }
}
