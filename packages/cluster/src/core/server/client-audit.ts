import { ByteReader, BytesError, bytesFromBinary } from '@quorate/patterns/base';
import { decodeCommand } from '../../commands/encoding.ts';
import { readMember } from '../../protocol/codec/admin-requests.ts';
import { readRange } from '../../protocol/codec/key-requests.ts';
import { readMemberStatus } from '../../protocol/codec/statuses.ts';
import { readUserChange } from '../../protocol/codec/users.ts';
import { readWatchRequest } from '../../protocol/codec/watches.ts';
import { CoreError, isLeaderError } from '../../protocol/errors.ts';
import { Operation } from '../../protocol/operations.ts';
import type { WriteRequest } from '../../protocol/requests.ts';
import {
  CHANGE_BEGUN,
  type ClientRequest,
  clientRequestCodec,
  type Reply as KvReply,
} from '../../ranges/protocol/messages.ts';
import type { Span } from '../../ranges/protocol/spans.ts';
import {
  AUDITED_KEYS_MAX,
  type Audit,
  type AuditEntry,
  type AuditedKey,
  auditedChange,
  auditedKey,
  auditedKvKey,
  auditedMutations,
  isAuthError,
} from '../audit.ts';
import type { Reply } from '../machine/reply.ts';

type Asked = Pick<AuditEntry, 'command' | 'about' | 'keys' | 'operations' | 'user'> & { readonly isChange: boolean };

const NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(Operation).map(([name, code]) => [code, name.replace(/[A-Z]/g, (c) => `-${c.toLowerCase()}`)]),
);

/** Tracks one native client's requests until their outcome can be audited. Exists only if auditing is enabled. */
export class ClientAudit {
  readonly #audit: Audit;
  readonly #address: string;
  readonly #user: () => string | undefined;
  readonly #asked: Map<number, Asked> = new Map();
  /** The change of the ranges that has been recorded, and whose completion the client is polling for. */
  #begun: string | undefined;

  constructor(audit: Audit, address: string, user: () => string | undefined) {
    this.#audit = audit;
    this.#address = address;
    this.#user = user;
  }

  asked(id: number, operation: number, payload: Uint8Array, start: number, end: number): void {
    // An unwatch request has the id of its watch.
    if (operation === Operation.unwatch) return this.forget(id);
    const asked = described(operation, payload.subarray(start, end));
    if (asked !== undefined) this.#asked.set(id, asked);
  }

  answered(id: number, reply?: Reply): void {
    const asked = this.#take(id);
    if (asked?.isChange !== true) return;
    const outcome = reply?.outcome;
    this.#record(asked, outcome instanceof CoreError ? { error: outcome.message } : { revision: outcome });
  }

  /** A commit that was not applied because of a check, a conflict or a moving range has changed nothing. */
  answeredKv(id: number, reply: KvReply): void {
    const asked = this.#take(id);
    if (asked?.isChange !== true) return;
    if (reply.kind === 'failed') this.#record(asked, { error: reply.message });
    else if (reply.kind === 'unknown') this.#record(asked, { error: 'the request may have been applied' });
    else if (asked.command !== 'kv-commit') this.#changedRanges(asked, reply);
    else if (reply.kind === 'committed') this.#record(asked, {});
  }

  #changedRanges(asked: Asked, reply: KvReply): void {
    const isInProgress = reply.kind === 'retry' && reply.reason === CHANGE_BEGUN;
    if (!isInProgress && reply.kind !== 'ok') return;
    const change = JSON.stringify([this.#user(), asked]);
    if (change !== this.#begun) this.#record(asked, {});
    this.#begun = isInProgress ? change : undefined;
  }

  refused(id: number, error: CoreError): void {
    const asked = this.#take(id);
    if (asked === undefined) return;
    // Skip redirects: the client retries on the leader, which audits the outcome.
    if (asked.isChange ? !isLeaderError(error) || error.outcome !== 'not-applied' : isAuthError(error)) {
      this.#record(asked, { error: auditedText(error) });
    }
  }

  forget(id: number): void {
    this.#asked.delete(id);
  }

  closed(): void {
    const error = 'the connection closed before the response: the request may have been applied';
    for (const asked of this.#asked.values()) if (asked.isChange) this.#record(asked, { error });
    this.#asked.clear();
  }

  #take(id: number): Asked | undefined {
    const asked = this.#asked.get(id);
    this.#asked.delete(id);
    return asked;
  }

  #record({ isChange: _, ...asked }: Asked, outcome: Pick<AuditEntry, 'revision' | 'error'>): void {
    this.#audit({ protocol: 'native', address: this.#address, user: this.#user(), ...asked, ...outcome });
  }
}

/** An entry has the user and the keys in fields of their own. */
const auditedText = ({ code, message }: CoreError): string =>
  code === 'permission-denied' ? message.replace(/(?<=permission denied).*/s, '') : message;

/** Describes a request for the audit log. Returns `undefined` if it is never audited or is malformed. */
function described(operation: number, body: Uint8Array): Asked | undefined {
  try {
    return operation === Operation.write ? ofWrite(body) : ofOthers(operation, new ByteReader(body));
  } catch (error) {
    if (!(error instanceof BytesError || error instanceof CoreError)) throw error;
    return undefined;
  }
}

function ofWrite(body: Uint8Array): Asked | undefined {
  const { command } = decodeCommand(body);
  const change = auditedChange(command as WriteRequest);
  return { command: command.kind, isChange: change !== undefined, ...change };
}

function ofKv(request: ClientRequest): Asked {
  const keysOf = (spans: readonly Span[]): AuditedKey[] =>
    spans
      .slice(0, AUDITED_KEYS_MAX)
      .map(({ start, end }) => auditedKvKey(bytesFromBinary(start), bytesFromBinary(end)));
  const command = `kv-${request.kind}`;
  switch (request.kind) {
    case 'administer': {
      const asked = request.request;
      return {
        command: `ranges-${'isDraining' in asked && !asked.isDraining ? 'undrain' : asked.kind}`,
        isChange: asked.kind !== 'status',
        about: 'node' in asked ? `member ${asked.node}` : undefined,
        keys: 'key' in asked ? keysOf([{ start: asked.key, end: '' }]) : undefined,
      };
    }
    case 'commit': {
      const { mutations } = request.transaction;
      return {
        command,
        isChange: mutations.length > 0,
        ...auditedMutations(mutations, ({ start }) => bytesFromBinary(start)),
      };
    }
    case 'read':
      return { command, isChange: false, keys: keysOf(request.scans) };
    case 'wait':
      return { command, isChange: false, keys: keysOf(request.checks.map(({ key }) => ({ start: key, end: '' }))) };
    default:
      return { command, isChange: false };
  }
}

function ofOthers(operation: number, body: ByteReader): Asked | undefined {
  const command = NAMES.get(operation) ?? 'unknown';
  switch (operation) {
    case Operation.range:
    case Operation.serializableRange: {
      const { key, rangeEnd } = readRange(body);
      return { command: 'range', isChange: false, keys: [auditedKey(key, rangeEnd)] };
    }
    case Operation.watch: {
      const { key, rangeEnd } = readWatchRequest(body);
      return { command, isChange: false, keys: [auditedKey(key, rangeEnd)] };
    }
    case Operation.authenticate:
      return { command: 'login', isChange: true, user: body.text() };
    case Operation.changeUsers: {
      const { action, user = '', role = '', permission } = readUserChange(body);
      const about = [user && `user ${user}`, role && `role ${role}`].filter((part) => part !== '').join(', ');
      const keys = permission && [auditedKey(permission.key, permission.rangeEnd)];
      return { command: action, isChange: true, about: about || undefined, keys };
    }
    case Operation.addMember:
      return { command, isChange: true, about: `member ${readMemberStatus(body).name}` };
    case Operation.updateMember:
      return { command, isChange: true, about: `member ${readMember(body).id}` };
    case Operation.promoteMember:
    case Operation.removeMember:
    case Operation.moveLeader:
      return { command, isChange: true, about: `member ${body.uint()}` };
    case Operation.snapshot:
    case Operation.serializableSnapshot:
      return { command: 'snapshot', isChange: true };
    case Operation.backup:
      return { command, isChange: true };
    case Operation.kv:
      return ofKv(clientRequestCodec.read(body));
    case Operation.openSession:
    case Operation.keepAlive:
    case Operation.showUsers:
    case Operation.hash:
    case Operation.leaseStatus:
    case Operation.leases:
      return { command, isChange: false };
    default:
      return undefined;
  }
}
