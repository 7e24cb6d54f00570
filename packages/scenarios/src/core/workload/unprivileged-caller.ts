/**
 * An actor that, as an ordinary user, makes requests that it may lack permission for: nested transactions, listing the
 * keys of a lease, and administrative operations.
 */
import { absent, type Client, get, put, type TxnOperation } from '@quorate/cluster/client';
import { textOf } from '../oracle/answers.ts';
import { markedValue } from '../oracle/marks.ts';
import { isRoot, may, type Rights } from '../users/reference-users.ts';
import type { ActorContext } from './actor-context.ts';
import type { Caller } from './caller.ts';

type Allows = (rights: Rights, user: string) => boolean;

export class UnprivilegedCaller {
  readonly #context: ActorContext;
  readonly #client: Client;
  readonly #caller: Caller;

  constructor(context: ActorContext, client: Client, caller: Caller) {
    this.#context = context;
    this.#client = client;
    this.#caller = caller;
  }

  async run(): Promise<void> {
    const { random, parts } = this.#context;
    while (!this.#context.isOver()) {
      await this.#context.sleep(random.exponential(parts.shape.meanOperationMs));
      if (!this.#context.isOver())
        await random
          .pick([this.#nested, this.#nested, this.#lease, this.#change, this.#transfer, this.#snapshot])
          .call(this);
    }
  }

  /** Reads and writes inside a nested transaction. Permissions apply even to the branch that does not run. */
  async #nested(): Promise<void> {
    const { parts } = this.#context;
    const mark = parts.operations.nextMark();
    const [read, compared] = [this.#context.key(), this.#context.key()];
    const write = put('nested', markedValue(mark), { previous: this.#context.random.chance(0.5) });
    const inner: TxnOperation = { kind: 'txn', compare: [absent(compared)], success: [get(read)], failure: [write] };
    const text = `put nested=${markedValue(mark)} if ${compared} exists, otherwise get ${read}`;
    await this.#caller.write({ kind: 'nested', text, mark, touches: [] }, (timeoutMs) =>
      this.#client.txn({ then: [inner] }, { timeoutMs }),
    );
  }

  #lease(): Promise<void> {
    const id = [...this.#context.parts.reference.leases.keys()].at(-1);
    if (id === undefined) return Promise.resolve();
    return this.#ask('lease-keys', `keys of lease ${id}`, async (timeoutMs) => {
      const { keys } = await this.#client.cluster.leaseStatus(id, { keys: true, timeoutMs });
      return (rights, user) => keys.every((key) => may(rights, user, 'read', textOf(key)));
    });
  }

  #change(): Promise<void> {
    const role = `of ${this.#context.name}`;
    return this.#ask('change-users', `add-role ${role}`, async (timeoutMs) => {
      await this.#client.cluster.changeUsers({ action: 'add-role', role }, { timeoutMs });
      return isRoot;
    });
  }

  #transfer(): Promise<void> {
    return this.#ask('move-leader', 'transfer leadership', async (timeoutMs) => {
      const [member] = this.#context.random.shuffled(await this.#client.cluster.members({ timeoutMs }));
      // A node that has just joined may not know any members.
      await this.#client.cluster.moveLeader(member?.id ?? 0, { timeoutMs });
      return isRoot;
    });
  }

  #snapshot(): Promise<void> {
    return this.#ask('snapshot', 'take a snapshot', async (timeoutMs) => {
      for await (const _ of this.#client.cluster.snapshot({ timeoutMs })) break;
      return isRoot;
    });
  }

  /**
   * Performs and records a request. If the request succeeds, `call` resolves to a predicate that tests whether a user
   * has the permissions needed for it.
   */
  async #ask(kind: string, text: string, call: (timeoutMs: number) => Promise<Allows>): Promise<void> {
    const { operations, revisions, permissions } = this.#context.parts;
    const recorded = operations.begin(this.#context.name, kind, text, 0);
    const floor = revisions.floor();
    try {
      const allows = await call(this.#context.timeoutMs());
      operations.answered(recorded, 'done');
      permissions?.answered(recorded, floor, allows);
    } catch (error) {
      revisions.failed(recorded, error);
    }
  }
}
