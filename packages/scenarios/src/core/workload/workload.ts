/** Runs the simulated clients (actors) of a run in their own processes, and owns the checks that they report to. */
import type { Client } from '@quorate/cluster/client';
import type { Env } from '@quorate/env';
import type { World } from '@quorate/sim/world';
import { CounterCheck } from '../checks/counter-check.ts';
import { LeaseCheck } from '../checks/lease-check.ts';
import { LockCheck } from '../checks/lock-check.ts';
import { PermissionCheck } from '../checks/permission-check.ts';
import { RevisionCheck } from '../checks/revision-check.ts';
import type { CoreCluster } from '../core-cluster.ts';
import { ReferenceStore } from '../oracle/reference-store.ts';
import type { Shape } from '../shape.ts';
import type { Violations } from '../violations.ts';
import { ActorContext, type SharedParts } from './actor-context.ts';
import { Administrator } from './administrator.ts';
import { Caller, COUNTER, SUM } from './caller.ts';
import { LeaseHolder } from './lease-holder.ts';
import { LOCK, Locker } from './locker.ts';
import { Observer } from './observer.ts';
import { describeOperation, OperationLog, type Recorded } from './operation-log.ts';
import { Operator } from './operator.ts';
import { UnprivilegedCaller } from './unprivileged-caller.ts';
import { Values } from './values.ts';

export interface WorkloadParts {
  readonly world: World;
  readonly shape: Shape;
  readonly cluster: CoreCluster;
  readonly violations: Violations;
  /** Machines whose disks may be damaged. */
  readonly damageable: readonly string[];
  /** Called when a call begins and again when it ends. */
  readonly onCall?: ((recorded: Recorded) => void) | undefined;
}

export class Workload {
  readonly reference: ReferenceStore;
  readonly operations: OperationLog;
  readonly #parts: WorkloadParts;
  readonly #sharedParts: SharedParts;
  readonly #leases: LeaseCheck;
  readonly #locks: LockCheck;
  readonly #counter: CounterCheck;
  readonly #observers: Observer[] = [];
  #isOver = false;
  #busy = 0;
  #read: 'not begun' | 'begun' | 'done' = 'not begun';

  constructor(parts: WorkloadParts) {
    const { world, violations } = parts;
    this.#parts = parts;
    this.#leases = new LeaseCheck(violations);
    this.reference = new ReferenceStore({
      twice: (mark) => violations.report('exactly-once', `write ${mark} was applied twice`),
      expired: (lease) => {
        world.mark('lease expired');
        this.#leases.expired(lease);
      },
      repeated: () => world.mark('repetition answered from the session table'),
    });
    this.operations = new OperationLog(() => world.nowMs, parts.onCall);
    this.#locks = new LockCheck(LOCK, this.reference, violations);
    this.#counter = new CounterCheck(this.operations, violations);
    const revisions = new RevisionCheck(this.reference, this.operations, violations);
    const values = new Values(world.stream('values'), parts.shape, () => world.mark('large value written'));
    const permissions = this.#permissionCheck();
    this.#sharedParts = {
      ...parts,
      operations: this.operations,
      values,
      reference: this.reference,
      revisions,
      permissions,
    };
  }

  #permissionCheck(): PermissionCheck | undefined {
    const { shape, violations, world } = this.#parts;
    if (shape.users === 0) return undefined;
    return new PermissionCheck(shape.users, this.reference, violations, (what) => world.mark(`${what} by name`));
  }

  /** Number of actors that are still running. */
  get busy(): number {
    return this.#busy;
  }

  start(): void {
    const { shape } = this.#parts;
    if (shape.users > 0) {
      this.#process('administrator', (context, client) => this.#act(new Administrator(context, client).run()));
    }
    for (let i = 1; i <= shape.clients; i++) {
      this.#process(`c${i}`, (context, client) => {
        for (let caller = 0; caller < shape.callers; caller++) this.#act(new Caller(context, client).run());
        if (shape.users > 0) this.#act(new UnprivilegedCaller(context, client, new Caller(context, client)).run());
      });
    }
    if (shape.watchers > 0) this.#process('watchers', (context, client) => this.#watch(context, client));
    for (let i = 1; i <= shape.lessees; i++) {
      this.#process(`lessee${i}`, (context, client) => {
        this.#act(new LeaseHolder(context, client, new Caller(context, client), this.#leases).run());
      });
    }
    for (let i = 1; i <= shape.lockers; i++) {
      this.#process(`locker${i}`, (context, client) => {
        this.#act(new Locker(context, client, new Caller(context, client), this.#leases, this.#locks).run());
      });
    }
    if (shape.changesMembers || shape.transfersLead) {
      this.#process('operator', (context, client) => {
        this.#act(new Operator(context, client, this.#parts.damageable).run());
      });
    }
  }

  /** Ends the fault phase. Actors start no new work. */
  end(): void {
    this.#isOver = true;
  }

  #process(name: string, begin: (context: ActorContext, client: Client) => void): void {
    this.#parts.world.node(name).start(async (env: Env) => {
      const context = new ActorContext(this.#sharedParts, env, name, () => this.#isOver);
      const client = await context.connect();
      if (client !== undefined) begin(context, client);
    });
  }

  #act(actor: Promise<void>): void {
    this.#busy += 1;
    void actor.finally(() => {
      this.#busy -= 1;
    });
  }

  #watch(context: ActorContext, client: Client): void {
    for (let i = 1; i <= this.#parts.shape.watchers; i++) {
      const observer = new Observer(context, client, i);
      this.#observers.push(observer);
      void observer.run();
    }
  }

  /** Reads all data linearizably from a new client. The first call starts the read. Returns true once it is done. */
  readEverything(): boolean {
    if (this.#read === 'not begun') {
      this.#read = 'begun';
      this.#parts.world.node('reader').start(async (env: Env) => {
        const context = new ActorContext(this.#sharedParts, env, 'reader', () => false);
        const client = await context.connect();
        if (client === undefined) return;
        const caller = new Caller(context, client);
        await caller.one('put');
        await caller.everything();
        this.#counter.checkCounter(await client.get(COUNTER));
        this.#counter.checkSum(await client.get(SUM));
        this.#read = 'done';
      });
    }
    return this.#read === 'done';
  }

  /** Describes the events that watchers have yet to receive, or returns undefined if there are none. */
  outstanding(): string | undefined {
    const waiting = this.#observers.filter((observer) => observer.outstanding > 0);
    if (waiting.length === 0) return undefined;
    return waiting.map((observer) => observer.describe()).join('; ');
  }

  unexpiredLeases(): string | undefined {
    const ids = this.#leases.unexpiredLeases(this.reference);
    return ids.length === 0 ? undefined : `leases ${ids.join(', ')} still exist`;
  }

  closeObservers(): void {
    for (const observer of this.#observers) observer.close();
  }

  /** Runs the checks that need the complete history. */
  checkHistory(): void {
    this.#sharedParts.revisions.checkRejectedWrites();
    this.#locks.checkTokenOrder();
  }

  transcript(): string[] {
    return this.operations.all.map(describeOperation);
  }
}
