/** An actor that transfers leadership and replaces members while the cluster is in use. */
import { type Client, CoreError, type MemberStatus } from '@quorate/cluster/client';
import type { ActorContext } from './actor-context.ts';

export class Operator {
  readonly #context: ActorContext;
  readonly #client: Client;
  /** Machines with faulty disks. They are never removed, so that the remaining members keep a healthy majority. */
  readonly #keep: readonly string[];
  /** A member whose removal was requested but is not yet confirmed. */
  #leaving: Pick<MemberStatus, 'id' | 'name'> | undefined;

  constructor(context: ActorContext, client: Client, keep: readonly string[]) {
    this.#context = context;
    this.#client = client;
    this.#keep = keep;
  }

  async run(): Promise<void> {
    const { random, parts } = this.#context;
    const { transfersLead, changesMembers } = parts.shape;
    while (!this.#context.isOver() && (transfersLead || changesMembers)) {
      await this.#context.sleep(random.exponential(parts.shape.meanOperationMs));
      if (this.#context.isOver()) break;
      try {
        if (this.#leaving !== undefined) await this.#completeRemoval(this.#leaving);
        else if (transfersLead && (!changesMembers || random.chance(0.6))) await this.#transfer();
        else await this.#replace();
      } catch (error) {
        if (!(error instanceof CoreError)) throw error;
        parts.world.mark(`operator refused: ${error.code}`);
      }
    }
    await this.#finish();
  }

  /**
   * Completes a pending removal, and wipes the machine only once it is no longer a member.
   *
   * No other member is removed in the meantime: the first removal may still take effect, and two would leave too few
   * voters. Membership is read from the committed log rather than from a response, because an uncommitted configuration
   * can be rolled back and wiping a disk based on it would break the cluster.
   */
  async #completeRemoval({ id, name }: Pick<MemberStatus, 'id' | 'name'>): Promise<void> {
    const { cluster } = this.#context.parts;
    if (cluster.isMember(id)) await this.#client.cluster.removeMember(id, { timeoutMs: 4000 });
    if (cluster.isMember(id)) return;
    this.#leaving = undefined;
    await cluster.retire(name);
  }

  async #finish(): Promise<void> {
    while (this.#leaving !== undefined) {
      await this.#context.sleep(500);
      try {
        await this.#completeRemoval(this.#leaving);
      } catch (error) {
        if (!(error instanceof CoreError)) throw error;
      }
    }
  }

  async #transfer(): Promise<void> {
    const members = await this.#client.cluster.members({ timeoutMs: 2000 });
    const voters = members.filter(({ isLearner }) => !isLearner);
    if (voters.length === 0) return;
    await this.#client.cluster.moveLeader(this.#context.random.pick(voters).id, { timeoutMs: 2000 });
    this.#context.parts.world.mark('lead handed over');
  }

  /**
   * Performs one step of replacing a member: adds the spare machine, or removes a member once the new one is a voter in
   * the committed configuration. Removing earlier could leave half of the voters with faulty disks, and then no leader
   * could be elected.
   */
  async #replace(): Promise<void> {
    const { cluster, shape, world } = this.#context.parts;
    const members = await this.#client.cluster.members({ timeoutMs: 2000 });
    const out = cluster.machines.find((name) => cluster.roleOf(name) === 'out');
    if (out !== undefined) {
      cluster.join(out);
      world.mark('member joins');
      return;
    }
    const voters = cluster.voters ?? [];
    if (voters.length <= shape.nodes) return;
    const removable = members.filter(({ id, name }) => voters.includes(id) && !this.#keep.includes(name));
    if (removable.length === 0) return;
    this.#leaving = this.#context.random.pick(removable);
    await this.#client.cluster.removeMember(this.#leaving.id, { timeoutMs: 4000 });
    world.mark('member removed');
    await this.#completeRemoval(this.#leaving);
  }
}
