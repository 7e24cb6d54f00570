/**
 * An actor that sets up users, randomly grants and revokes their permissions during the run, and finally restores them.
 */
import { type Client, CoreError, type UserChange } from '@quorate/cluster/client';
import { ROOT, userOf } from '../users/logins.ts';
import type { ActorContext } from './actor-context.ts';

type Range = readonly [from: string, to: string | undefined];

const EVERYTHING: Range = ['\0', '\0'];
/** Ranges with few distinct bounds, so that permissions overlap, touch and leave gaps. Undefined means one key. */
const RANGES: readonly Range[] = [
  ['k0', undefined],
  ['k1', undefined],
  ['k0', 'k2'],
  ['k1', 'k3'],
  ['k2', 'l'],
  ['k', 'l'],
  ['c', 'k1'],
  ['k1', 'm'],
  ['l', 'z'],
  EVERYTHING,
];
const ROLES = ['r1', 'r2', 'r3'];
/** This role has full access at the end of the run. */
const [FIRST_ROLE] = ROLES as [string];
/** Error codes that mean that the desired state already holds. */
const ALREADY_DONE = ['user-exists', 'role-exists', 'role-not-granted'];

const encoder = new TextEncoder();

export class Administrator {
  readonly #context: ActorContext;
  readonly #client: Client;

  constructor(context: ActorContext, client: Client) {
    this.#context = context;
    this.#client = client;
  }

  async run(): Promise<void> {
    const { parts, random } = this.#context;
    await this.#applyWithRetry([
      { action: 'add-user', ...ROOT },
      { action: 'grant-role', user: ROOT.user, role: 'root' },
    ]);
    await this.#grantFullAccess();
    // Reduce the shared role from full access to a range, so that later changes matter.
    await this.#try(permit(FIRST_ROLE, 'read-write', 'k', 'm'));
    await this.#try(forbid(FIRST_ROLE, ...EVERYTHING));
    while (!this.#context.isOver()) {
      for (const change of this.#pickChanges()) {
        await this.#context.sleep(random.exponential(parts.shape.meanOperationMs));
        if (!this.#context.isOver()) await this.#try(change);
      }
    }
    await this.#grantFullAccess();
  }

  get #users(): string[] {
    return Array.from({ length: this.#context.parts.shape.users }, (_, i) => userOf(i + 1).user);
  }

  async #grantFullAccess(): Promise<void> {
    const roles = ROLES.map((role): UserChange => ({ action: 'add-role', role }));
    const users = this.#users.flatMap((user, i): UserChange[] => [
      { action: 'add-user', ...userOf(i + 1) },
      { action: 'change-password', ...userOf(i + 1) },
      { action: 'grant-role', user, role: FIRST_ROLE },
    ]);
    await this.#applyWithRetry([
      ...roles,
      permit(FIRST_ROLE, 'read-write', ...EVERYTHING),
      ...users,
      { action: 'enable' },
    ]);
  }

  /** Picks a random sequence of changes. Most restore what they revoke, so that there is always something to revoke. */
  #pickChanges(): readonly UserChange[] {
    const { random } = this.#context;
    const role = random.pick(ROLES);
    const { user, password } = userOf(random.between(1, this.#users.length));
    const range = random.pick(RANGES);
    const grant = permit(role, random.pick(['read', 'write', 'read-write', 'read-write']), ...range);
    const revoke = forbid(role, ...range);
    const granted = { action: 'grant-role', user, role } as const;
    return random.pick<readonly UserChange[]>([
      [grant],
      [grant, granted],
      [grant, revoke],
      [granted, grant, revoke],
      [{ action: 'revoke-role', user, role }, granted],
      [{ action: 'delete-role', role }, { action: 'add-role', role }, grant, granted],
      [{ action: 'delete-user', user }, { action: 'add-user', user, password }, granted],
      [{ action: 'change-password', user, password }],
      [
        { action: 'change-password', user, password: 'another' },
        { action: 'change-password', user, password },
      ],
      [{ action: 'disable' }, { action: 'enable' }],
    ]);
  }

  /** Applies the changes in order, retrying each until it is confirmed. */
  async #applyWithRetry(changes: readonly UserChange[]): Promise<void> {
    for (const change of changes) while (!(await this.#try(change))) await this.#context.sleep(50);
  }

  async #try(change: UserChange): Promise<boolean> {
    const { reference, revisions, operations, world } = this.#context.parts;
    const { action, user = '', role = '' } = change;
    const recorded = operations.begin(this.#context.name, 'change-users', `${action} ${user} ${role}`, 0);
    const before = reference.position;
    try {
      await this.#client.cluster.changeUsers(change, { timeoutMs: 3000 });
      operations.answered(recorded, 'done');
      // From now on, no request may be served under the previous permissions.
      revisions.acknowledged(reference.users.positionOf(change, before) ?? before);
      world.mark(`users: ${action}`);
      return true;
    } catch (error) {
      if (!(error instanceof CoreError)) throw error;
      operations.failed(recorded, error);
      return ALREADY_DONE.includes(error.code);
    }
  }
}

function permit(
  role: string,
  access: 'read' | 'write' | 'read-write',
  from: string,
  to: string | undefined,
): UserChange {
  const rangeEnd = to === undefined ? undefined : encoder.encode(to);
  return { action: 'permit', role, permission: { access, key: encoder.encode(from), rangeEnd } };
}

function forbid(role: string, from: string, to: string | undefined): UserChange {
  return { ...permit(role, 'read', from, to), action: 'forbid' };
}
