/**
 * The reference model: an independent, simple implementation of the core's state machine. It applies each entry when it
 * is first committed, and provides the expected response to each command and the expected state at each revision.
 */
import type {
  AddRequest,
  Caller,
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  TxnOperation,
  TxnRequest,
} from '@quorate/cluster/core';
import type { DecodedCommand } from '@quorate/cluster/core/codec';
import { ReferenceUsers, type Refusal } from '../users/reference-users.ts';
import { showVersions, textOf } from './answers.ts';
import { forEachCommand } from './commands-of.ts';
import { KeyHistory, type Version } from './key-history.ts';
import { nameOf } from './large-values.ts';
import { markOf } from './marks.ts';

/** The result of a workload write, which is identified by a unique number, its mark (see `marks.ts`). */
export interface Applied {
  /** The position of the command among all commands in the log. */
  readonly position: number;
  readonly revision: number;
  /** The expected response in the format of `showAnswer`, or undefined if the command was rejected. */
  readonly answer: string | undefined;
  /** The authenticated user, if authentication is enabled. */
  readonly by: string | undefined;
  /** Set if the command was rejected by authentication or authorisation. */
  readonly refusal: Refusal | undefined;
}

export interface ReferenceLease {
  readonly id: number;
  readonly ttlSeconds: number;
}

/** Events that the reference model reports to the checks. */
export interface ReferenceListener {
  /** The write with this mark was applied a second time. */
  twice(mark: number): void;
  /** A leader revoked a lease because its TTL had passed. */
  expired(lease: ReferenceLease): void;
  /** A retried command was deduplicated by the session table. */
  repeated(): void;
}

interface Session {
  /** The user who opened the session, or who first used it after authentication was enabled. */
  owner?: string;
  readonly seen: Set<number>;
  acknowledgedBelow: number;
}

const LEASE_ID_ORIGIN = 2 ** 52;
const LEASE_TTL_SECONDS_MIN = 2;

export class ReferenceStore {
  readonly history: KeyHistory = new KeyHistory();
  readonly users: ReferenceUsers = new ReferenceUsers();
  compactRevision = -1;
  /** Number of commands processed so far. */
  position = 0;
  readonly leases: Map<number, ReferenceLease> = new Map();
  /** The highest protocol version that all members support. */
  commonVersion = 1;
  readonly #members = new Set<number>();
  readonly #applied = new Map<number, Applied>();
  readonly #sessions = new Map<number, Session>();
  readonly #listener: ReferenceListener;
  /** For each revision, the position of the command that created it. */
  readonly #positions: number[] = [0, 0];
  #leaseEpoch = 0;

  constructor(listener: ReferenceListener) {
    this.#listener = listener;
  }

  get revision(): number {
    return this.history.revision;
  }

  /** Returns the result of the command with this mark, if it is in the log. */
  applied(mark: number): Applied | undefined {
    return this.#applied.get(mark);
  }

  /** Returns the range of log positions during which `revision` was current. */
  positionsOf(revision: number): { readonly first: number; readonly last: number } {
    return { first: this.#positions[revision]!, last: (this.#positions[revision + 1] ?? this.position + 1) - 1 };
  }

  /** Applies one committed entry, which is a batch of commands. */
  apply(data: Uint8Array): void {
    forEachCommand(data, (command) => this.#command(command));
  }

  #command({ header, caller, command }: DecodedCommand): void {
    this.position += 1;
    if (header !== undefined) {
      const session = this.#sessions.get(header.session);
      if (session === undefined || !this.#mayUseSession(caller, session)) return;
      const below = Math.min(header.acknowledgedBelow, header.sequence);
      session.acknowledgedBelow = Math.max(session.acknowledgedBelow, below);
      if (session.seen.has(header.sequence)) this.#listener.repeated();
      if (session.seen.has(header.sequence) || header.sequence < session.acknowledgedBelow) return;
      session.seen.add(header.sequence);
    }
    const refusal = this.users.rejectionOf(caller, command, (lease) => this.#keysOf(lease));
    const answer = refusal === undefined ? this.#execute(command) : undefined;
    if (refusal === undefined && command.kind === 'session-open') {
      this.#mayUseSession(caller, this.#sessions.get(this.position)!);
    }
    const mark = markOf(command);
    if (mark === undefined) return;
    if (this.#applied.get(mark)?.answer !== undefined) this.#listener.twice(mark);
    const text = answer === undefined ? undefined : `revision ${this.revision}: ${answer}`;
    const { position, revision } = this;
    this.#applied.set(mark, { position, revision, answer: text, by: caller?.name, refusal });
  }

  #execute(command: DecodedCommand['command']): string | undefined {
    switch (command.kind) {
      case 'put':
        return this.#write(() => this.#put(command));
      case 'delete-range':
        return this.#write(() => this.#delete(command));
      case 'txn':
        return this.#write(() => this.#txn(command));
      case 'add':
        return this.commonVersion < 2 ? undefined : this.#write(() => this.#add(command));
      case 'member-put':
        this.#members.add(command.member.id);
        return undefined;
      case 'member-remove':
        this.#members.delete(command.id);
        return undefined;
      case 'common-version':
        if ([...this.#members].every((id) => command.members.includes(id))) {
          this.commonVersion = Math.max(this.commonVersion, command.version);
        }
        return undefined;
      case 'compact':
        if (command.revision > this.compactRevision && command.revision <= this.revision) {
          this.compactRevision = command.revision;
        }
        return undefined;
      case 'lease-grant': {
        const id = command.id === 0 ? LEASE_ID_ORIGIN + this.position : command.id;
        const ttlSeconds = Math.max(command.ttlSeconds, LEASE_TTL_SECONDS_MIN);
        if (!this.leases.has(id)) this.leases.set(id, { id, ttlSeconds });
        return undefined;
      }
      case 'lease-revoke':
        this.#revoke(command.id, command.leaderTerm ?? 0);
        return undefined;
      case 'lease-epoch':
        this.#leaseEpoch = Math.max(this.#leaseEpoch, command.term);
        return undefined;
      case 'users':
        if (this.commonVersion < 3 || !this.users.apply(command, this.position)) return undefined;
        // Close the user's sessions, so that a later user with the same name cannot use them.
        if (command.action === 'delete-user') {
          for (const [id, { owner }] of this.#sessions) if (owner === command.user) this.#sessions.delete(id);
        }
        return undefined;
      case 'session-open':
        this.#sessions.set(this.position, { seen: new Set(), acknowledgedBelow: 1 });
        return undefined;
      case 'session-close':
        this.#sessions.delete(command.session);
        return undefined;
      default:
        return undefined;
    }
  }

  /** Checks that the caller may use the session. A session without an owner is assigned to the caller. */
  #mayUseSession(caller: Caller | undefined, session: Session): boolean {
    if (!this.users.enabled || this.commonVersion < 4) return true;
    if (session.owner !== undefined) return session.owner === caller?.name;
    if (caller !== undefined && caller.name !== '' && this.users.isPresent(caller)) session.owner = caller.name;
    return true;
  }

  /** Runs a command. If it changes anything, all its changes share one new revision. */
  #write(execute: () => string | undefined): string | undefined {
    const before = this.history.changes.length;
    const answer = execute();
    if (this.history.changes.length > before) {
      this.history.revision += 1;
      this.#positions.push(this.position);
    }
    return answer;
  }

  #isRefused({ lease = 0 }: PutRequest): boolean {
    return lease !== 0 && !this.leases.has(lease);
  }

  #put(request: PutRequest): string | undefined {
    if (this.#isRefused(request)) return undefined;
    this.history.put(textOf(request.key), nameOf(request.value), request.lease ?? 0);
    return 'put';
  }

  #add({ key, by }: AddRequest): string {
    const before = this.history.at(textOf(key));
    const sum = Number(before?.value ?? 0) + by;
    this.history.put(textOf(key), String(sum), before?.lease ?? 0);
    return `sum ${sum}`;
  }

  #delete(request: DeleteRangeRequest): string {
    const found = this.history.range(...limits(request));
    for (const { key } of found) this.history.remove(key);
    return `deleted ${found.length}`;
  }

  #txn(request: TxnRequest): string | undefined {
    const succeeded = request.compare.every((compare) => this.#holds(compare));
    const operations = succeeded ? request.success : request.failure;
    if (operations.some((operation) => operation.kind === 'put' && this.#isRefused(operation))) return undefined;
    return `${succeeded} ${operations.map((operation) => this.#part(operation)).join('; ')}`;
  }

  #part(operation: TxnOperation): string | undefined {
    switch (operation.kind) {
      case 'put':
        return this.#put(operation);
      case 'delete-range':
        return this.#delete(operation);
      case 'range':
        return showVersions(this.#range(operation));
      case 'txn':
        return this.#txn(operation);
    }
  }

  #range(request: RangeRequest): Version[] {
    return this.history.range(...limits(request));
  }

  #holds(compare: Compare): boolean {
    const found = this.history.at(textOf(compare.key));
    if (compare.target === 'value') {
      if (found === undefined) return false;
      // Large values are compared by name. That differs from byte order, but the workload only tests equality.
      const operand = nameOf(compare.operand);
      return accepts(compare, found.value === operand ? 0 : found.value < operand ? -1 : 1);
    }
    const fields = {
      version: found?.version ?? 0,
      create: found?.createRevision ?? 0,
      mod: found?.modRevision ?? 0,
      lease: found?.lease ?? 0,
    };
    return accepts(compare, fields[compare.target] - compare.operand);
  }

  #keysOf(lease: number): readonly string[] {
    return lease === 0 ? [] : this.history.keys.filter((key) => this.history.at(key)?.lease === lease);
  }

  #revoke(id: number, leaderTerm: number): void {
    if (leaderTerm !== 0 && leaderTerm !== this.#leaseEpoch) return;
    const lease = this.leases.get(id);
    if (lease === undefined) return;
    if (leaderTerm !== 0) this.#listener.expired(lease);
    this.leases.delete(id);
    this.#write(() => {
      for (const key of this.#keysOf(id)) this.history.remove(key);
      return undefined;
    });
  }
}

function limits({
  key,
  rangeEnd,
}: {
  key: Uint8Array;
  rangeEnd?: Uint8Array | undefined;
}): [string, string | undefined] {
  return [textOf(key), rangeEnd === undefined || rangeEnd.length === 0 ? undefined : textOf(rangeEnd)];
}

function accepts({ result }: Compare, difference: number): boolean {
  if (result === 'equal') return difference === 0;
  if (result === 'not-equal') return difference !== 0;
  return result === 'greater' ? difference > 0 : difference < 0;
}
