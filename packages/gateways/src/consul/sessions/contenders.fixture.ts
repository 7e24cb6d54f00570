/**
 * Three clients that compete for one key through any node. They renew, release, destroy and abandon their sessions.
 *
 * Safety: while a session is within its TTL, no other acquires its key, and its renewals find it. Liveness: once all
 * clients have stopped, the key becomes free.
 */
import type { Reply, SimulatedCluster } from '../cluster.fixture.ts';

const TTL_MS = 3000;

interface Contender {
  session?: { readonly id: string; validUntilMs: number; holds: boolean } | undefined;
  /** A request that has had no response by then is given up, along with its session. */
  busyUntilMs: number;
}

export class LockContenders {
  readonly #cluster: SimulatedCluster;
  readonly #violate: (what: string) => void;
  readonly #keyOf: (contender: number) => string;
  readonly #random;
  readonly #contenders: Contender[] = Array.from({ length: 3 }, () => ({ busyUntilMs: 0 }));

  /** @param keyOf The key of each contender. Different keys show that the check can fail. */
  constructor(
    cluster: SimulatedCluster,
    violate: (what: string) => void,
    keyOf: (contender: number) => string = () => 'leader',
  ) {
    this.#cluster = cluster;
    this.#violate = violate;
    this.#random = cluster.world.stream('contenders');
    this.#keyOf = keyOf;
  }

  step(): void {
    const { world, running } = this.#cluster;
    for (const [at, contender] of this.#contenders.entries()) {
      if (running.length === 0 || contender.busyUntilMs > world.nowMs) continue;
      const session = contender.busyUntilMs === 0 ? contender.session : undefined;
      const own: Contender = { session, busyUntilMs: world.nowMs + TTL_MS };
      this.#contenders[at] = own;
      void this.#act(own, this.#keyOf(at), this.#random.pick(running)).then(() => {
        own.busyUntilMs = 0;
      });
    }
  }

  async checkRelease(): Promise<void> {
    await this.#cluster.run(2 * TTL_MS + 4000);
    const { ID } = JSON.parse((await this.#cluster.ask('PUT session/create')).text);
    const { text } = await this.#cluster.ask(`PUT kv/leader?acquire=${ID}`);
    if (text !== 'true') this.#violate(`the key of an ended session is not free: ${text}`);
  }

  async #act(contender: Contender, key: string, node: string): Promise<void> {
    const { world } = this.#cluster;
    const send = (line: string, body?: unknown): Promise<Reply> => this.#cluster.send(line, body, { node });
    const [{ session }, validUntilMs] = [contender, world.nowMs + TTL_MS];
    if (session === undefined) {
      const Behavior = this.#random.pick(['release', 'delete']);
      const { status, text } = await send('PUT session/create', {
        TTL: `${TTL_MS}ms`,
        LockDelay: this.#random.below(2),
        Behavior,
      });
      if (status === 200) contender.session = { id: JSON.parse(text).ID, validUntilMs, holds: false };
      return;
    }
    if (session.holds && this.#random.chance(0.4)) {
      contender.session = undefined;
      const line = this.#random.pick([`PUT kv/${key}?release=`, 'PUT session/destroy/', undefined]);
      return void (line && (await send(line + session.id)));
    }
    const { status } = await send(`PUT session/renew/${session.id}`);
    if (status === 404 && world.nowMs < session.validUntilMs) this.#violate('a session has ended within its TTL');
    if (status === 404) contender.session = undefined;
    if (status !== 200) return;
    session.validUntilMs = validUntilMs;
    if ((await send(`PUT kv/${key}?acquire=${session.id}`)).text !== 'true') return;
    session.holds = true;
    const holders = this.#contenders.filter((each) => each.session?.holds && each.session.validUntilMs > world.nowMs);
    if (holders.length > 1) this.#violate('two sessions hold the key');
  }
}
