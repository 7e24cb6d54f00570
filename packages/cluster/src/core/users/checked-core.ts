import type { Tasks } from '@quorate/env';
import { CoreError } from '../../protocol/errors.ts';
import type {
  LeaseGrantRequest,
  LeaseGrantResponse,
  MemberRecord,
  RangeRequest,
  RangeResponse,
  WatchMessage,
  WatchRequest,
  WriteRequest,
  WriteResponseOf,
} from '../../protocol/requests.ts';
import type {
  BackupOptions,
  CallOptions,
  CoreStatus,
  LeaseStatus,
  MemberStatus,
  RemoveMemberOptions,
} from '../../protocol/statuses.ts';
import type { UserChange, UserSubject } from '../../protocol/users.ts';
import type { Core, CoreUsers, WatchHandle, WholeNode } from '../core.ts';
import type { StateView } from '../state-view.ts';
import type { Access } from './access.ts';
import { CheckedWatch } from './checked-watch.ts';
import type { UncheckedCore, UncheckedUsers } from './unchecked-core.ts';

interface CheckedCoreParts {
  readonly core: UncheckedCore;
  readonly users: UncheckedUsers;
  readonly access: Access;
  readonly tasks: Pick<Tasks, 'defer'>;
}

/** The number of keys whose permissions are checked before yielding to the event loop. */
const CHECKS_PER_TURN = 4096;

/** The core with one caller's permissions enforced. Status, health and the member list are open to everyone. */
export class CheckedCore implements Core {
  readonly #parts: CheckedCoreParts;
  readonly #core: UncheckedCore;
  readonly access: Access;
  readonly users: CoreUsers;

  constructor(parts: CheckedCoreParts) {
    this.#parts = parts;
    this.#core = parts.core;
    this.access = parts.access;
    const { users, access } = parts;
    this.users = {
      get enabled() {
        return users.enabled;
      },
      get authRevision() {
        return users.authRevision;
      },
      get isBehind() {
        return users.isBehind === true;
      },
      get isUnknown() {
        return users.isUnknown === true;
      },
      authenticate: (name, password, from) => users.authenticate(name, password, from),
      authenticateEarly: async (name, password, from) => users.authenticateEarly?.(name, password, from),
      tokenFor: (caller) => users.tokenFor(caller),
      callerOf: (token) => users.callerOf(token),
      accepts: (token) => users.accepts?.(token) ?? true,
      catchUp: async (options) => users.catchUp?.(options),
      as: (who) => users.as(who),
      objectionToReading: (range) => access.toReading(range),
      objectionToWriting: (range) => access.toWriting(range),
      objectionToAdministration: () => access.toAdministration(),
      change: (change: UserChange, options) => users.changeAs(access, change, options),
      show: (subject: UserSubject, options) => users.showTo(access, subject, options),
    };
  }

  get status(): CoreStatus {
    return this.#core.status;
  }
  get members(): readonly MemberStatus[] {
    return this.#core.members;
  }
  get node(): WholeNode | undefined {
    return this.#core.node;
  }

  get isCurrent(): boolean {
    return this.#core.isCurrent === true;
  }

  write<K extends WriteRequest['kind']>(
    request: Extract<WriteRequest, { kind: K }>,
    options?: CallOptions,
  ): Promise<WriteResponseOf[K]> {
    if (!this.access.isPending) return this.#write(request, options);
    // Catch up first, or the command would enter the log without its caller or with an outdated password generation.
    return this.#core.barrier('check permissions', options).then(() => this.#write(request, options));
  }

  #write<Response>(request: WriteRequest, options: CallOptions | undefined): Promise<Response> {
    return this.#core.writeAs(request, this.access, options) as Promise<Response>;
  }

  range(request: RangeRequest, options?: CallOptions & { serializable?: boolean }): Promise<RangeResponse> {
    return this.#core.rangeIf(request, () => this.access.toReading(request), options);
  }

  watch(request: WatchRequest, deliver: (message: WatchMessage) => void): WatchHandle {
    return new CheckedWatch(this.#core, this.#parts.tasks, () => this.access.toReading(request), request, deliver);
  }

  async grantLease(request: Omit<LeaseGrantRequest, 'kind'>, options?: CallOptions): Promise<LeaseGrantResponse> {
    if (this.access.isPending) await this.#catchUp(options);
    // As in etcd, authentication errors come before validation errors.
    permit(this.access.toAnything());
    return this.write({ kind: 'lease-grant', ...request }, options);
  }

  async keepAlive(
    leaseId: number,
    options?: CallOptions,
  ): Promise<{ readonly ttlSeconds: number; readonly revision: number }> {
    if (this.access.isPending) await this.#catchUp(options);
    permit(this.access.toAnything());
    return this.#core.keepAlive(leaseId, options);
  }

  /** Listing a lease's keys requires read permission on all of them. */
  async leaseStatus(leaseId: number, options?: CallOptions & { keys?: boolean }): Promise<LeaseStatus> {
    if (this.access.isPending) await this.#catchUp(options);
    permit(this.access.toAnything());
    const status = await this.#core.leaseStatus(leaseId, options);
    if (status.keys.length > 0) await this.#catchUp(options);
    for (const [i, key] of status.keys.entries()) {
      permit(this.access.toReading({ key }));
      if ((i + 1) % CHECKS_PER_TURN === 0) await new Promise<void>((resolve) => this.#parts.tasks.defer(resolve));
    }
    return status;
  }

  async leases(options?: CallOptions & { serializable?: boolean }): Promise<readonly number[]> {
    if (options?.serializable !== true && this.access.isPending) await this.#catchUp(options);
    permit(this.access.toAnything());
    return this.#core.leases(options);
  }

  barrier(what: string, options?: CallOptions): Promise<void> {
    return this.#core.barrier(what, options);
  }

  async hash(
    revision: number,
  ): Promise<{ readonly hash: number; readonly revision: number; readonly compactRevision: number }> {
    permit(this.access.toAdministration());
    return this.#core.hash(revision);
  }

  async addMember(
    member: Omit<MemberRecord, 'id'>,
    options: CallOptions & { learner: boolean },
  ): Promise<MemberStatus> {
    await this.#administrate(options);
    return this.#core.addMember(member, options);
  }

  async promoteMember(id: number, options?: CallOptions): Promise<void> {
    await this.#administrate(options);
    return this.#core.promoteMember(id, options);
  }

  async removeMember(id: number, options?: RemoveMemberOptions): Promise<void> {
    await this.#administrate(options);
    return this.#core.removeMember(id, options);
  }

  async updateMember(member: MemberRecord, options?: CallOptions): Promise<void> {
    await this.#administrate(options);
    return this.#core.updateMember(member, options);
  }

  async moveLeader(to: number, options?: CallOptions): Promise<void> {
    await this.#administrate(options);
    return this.#core.moveLeader(to, options);
  }

  freeze(): StateView {
    permit(this.access.toAdministration());
    return this.#core.freeze();
  }

  async *snapshot(options?: { readonly serializable?: boolean }): AsyncGenerator<Uint8Array, void> {
    await this.permitCopy(options);
    yield* this.#core.snapshot(options);
  }

  /** Rejects unless the user may take a snapshot or a backup. Their streams check this only when they are read. */
  async permitCopy(options?: { readonly serializable?: boolean }): Promise<void> {
    if (options?.serializable === true) permit(this.access.toAdministration());
    else await this.#administrate();
  }

  async *backup(options?: BackupOptions): AsyncGenerator<Uint8Array, void> {
    await this.permitCopy();
    if (this.#core.backup === undefined) throw new CoreError('invalid-request', 'this server is not a whole node');
    yield* this.#core.backup(options);
  }

  async #administrate(options?: CallOptions): Promise<void> {
    await this.#catchUp(options);
    permit(this.access.toAdministration());
  }

  /**
   * Waits for a read barrier, so that a permission revoked a moment ago is known here. Writes are checked when applied.
   */
  async #catchUp(options: CallOptions | undefined): Promise<void> {
    const { users } = this.#parts;
    // A node with an empty disk has no users yet, and the leader does not check the requests that it forwards.
    if (this.access.isPending || users.authRevision > 1 || users.isUnknown === true)
      await this.#core.barrier('check permissions', options);
  }
}

function permit(rejection: CoreError | undefined): void {
  if (rejection instanceof CoreError) throw rejection;
}
