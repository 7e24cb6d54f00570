import { type ServerLink, unavailable } from './server-link.ts';

/** Other members are asked who leads once the leader has been silent for this many watchdog ticks (100 ms each). */
const SUSPECT_TICKS = 3;

/**
 * Asks another member whether a silent leader has been replaced.
 *
 * The client cannot tell a dead leader from a busy one, and reconnecting to a busy one adds to its load. So the client
 * drops the connection early only if the others have elected a new leader.
 */
export class LeaderCheck {
  readonly #findLeader: (witness: ServerLink) => Promise<number | undefined>;
  #asking = false;

  /** `findLeader` resolves with the id of the leader according to that server. */
  constructor(findLeader: (witness: ServerLink) => Promise<number | undefined>) {
    this.#findLeader = findLeader;
  }

  /** Returns the connection to the leader if it has been silent for too long. */
  suspect(links: Iterable<ServerLink>): ServerLink | undefined {
    for (const link of links) if (isSuspect(link)) return link;
    return undefined;
  }

  /** Drops the suspect connection if `witness` reports another leader. */
  async ask(witness: ServerLink, suspect: ServerLink): Promise<void> {
    if (this.#asking) return;
    this.#asking = true;
    // If this server does not respond, the next tick tries again.
    const leader = await this.#findLeader(witness).catch(() => undefined);
    this.#asking = false;
    if (leader === undefined || leader === suspect.welcome?.nodeId || !isSuspect(suspect)) return;
    suspect.fail(unavailable(suspect.address, 'no response, and another member has become the leader', undefined));
  }
}

function isSuspect({ open, leads, heard, silentTicks }: ServerLink): boolean {
  return open && leads && !heard && silentTicks >= SUSPECT_TICKS;
}
