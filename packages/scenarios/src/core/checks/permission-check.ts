/**
 * Checks that requests succeed exactly when the permissions in force allow them.
 *
 * The reference model checks a write against the permissions at its log position. A read has no log position, so it is
 * checked against every position at which it may have executed: those at which its revision was current, and which
 * follow everything acknowledged before the call. A watch event is checked against every position from its revision on.
 */
import { CoreError, type WatchBatch } from '@quorate/cluster/client';
import type { ReferenceStore } from '../oracle/reference-store.ts';
import { hashOf } from '../users/fake-passwords.ts';
import { type Login, loginOf } from '../users/logins.ts';
import { may, type Rights } from '../users/reference-users.ts';
import type { Violations } from '../violations.ts';
import { describeOperation, type Recorded } from '../workload/operation-log.ts';
import type { Floor, ReadOptions } from './revision-check.ts';
import type { Watched } from './watch-check.ts';

export class PermissionCheck {
  readonly #users: number;
  readonly #reference: ReferenceStore;
  readonly #violations: Violations;
  readonly #seen: (what: 'permitted' | 'refused') => void;

  /** `seen` is called for requests that were permitted or denied while authentication was enabled. */
  constructor(
    users: number,
    reference: ReferenceStore,
    violations: Violations,
    seen: (what: 'permitted' | 'refused') => void,
  ) {
    this.#users = users;
    this.#reference = reference;
    this.#violations = violations;
    this.#seen = seen;
  }

  loginOf(client: string): Login {
    return loginOf(client, this.#users)!;
  }

  writeAnswered(recorded: Recorded): void {
    const by = this.#reference.applied(recorded.mark)?.by;
    if (by === undefined) return;
    this.#seen('permitted');
    const { user } = this.loginOf(recorded.client);
    if (by !== user) this.#report(recorded, `was executed as ${by}, not as ${user}`);
  }

  writeRefused(recorded: Recorded, error: unknown): void {
    if (!isDenied(error)) return;
    this.#seen('refused');
    if (this.#reference.applied(recorded.mark)?.refusal !== 'permission-denied') {
      this.#report(recorded, 'was denied, although it was permitted at its log position or is not in the log');
    }
  }

  readAnswered(recorded: Recorded, { from, to, weak }: ReadOptions, revision: number, floor: Floor): void {
    const { first, last } = this.#reference.positionsOf(revision);
    const since = weak ? first : Math.max(first, floor.position);
    if (this.#reference.users.ever(since, last, this.#reading(recorded.client, from, to))) return;
    this.#report(recorded, `succeeded, although it was forbidden at every log position from ${since} to ${last}`);
  }

  readRefused(recorded: Recorded, { from, to, weak }: ReadOptions, floor: Floor, error: unknown): void {
    if (!isDenied(error)) return;
    this.#seen('refused');
    const { users, position } = this.#reference;
    const isPermitted = this.#reading(recorded.client, from, to);
    if (users.ever(weak ? 0 : floor.position, position, (rights) => !isPermitted(rights))) return;
    this.#report(
      recorded,
      `was denied, although it was permitted at every log position from ${floor.position} to ${position}`,
    );
  }

  eventsReceived(client: string, { name, from, to }: Watched, { events, revision }: WatchBatch): void {
    if (events.length === 0) return;
    const { users, position } = this.#reference;
    const { first } = this.#reference.positionsOf(revision);
    if (users.ever(first, position, this.#reading(client, from, to))) return;
    const what = `received revision ${revision}, although reading it was forbidden at every log position from ${first} to ${position}`;
    this.#violations.report('permissions', `${name} watches ${JSON.stringify([from, to])} and ${what}`);
  }

  /**
   * Checks a successful request that is not a read, write or watch. `allows` tests for the permissions that it needs,
   * in addition to a valid password.
   */
  answered(recorded: Recorded, floor: Floor, allows: (rights: Rights, user: string) => boolean): void {
    const { users, position } = this.#reference;
    if (users.ever(floor.position, position, this.#as(recorded.client, allows))) return;
    this.#report(
      recorded,
      `succeeded, although it was forbidden at every log position from ${floor.position} to ${position}`,
    );
  }

  #reading(client: string, from: string, to: string | undefined): (rights: Rights) => boolean {
    return this.#as(client, (rights, user) => may(rights, user, 'read', from, to));
  }

  #as(client: string, allows: (rights: Rights, user: string) => boolean): (rights: Rights) => boolean {
    const { user, password } = this.loginOf(client);
    const hash = hashOf(password);
    return (rights) => !rights.enabled || (rights.users.get(user)?.hash === hash && allows(rights, user));
  }

  #report(recorded: Recorded, what: string): void {
    this.#violations.report('permissions', `${describeOperation(recorded)}\n    ${what}`, recorded.call);
  }
}

function isDenied(error: unknown): boolean {
  return error instanceof CoreError && error.code === 'permission-denied';
}
