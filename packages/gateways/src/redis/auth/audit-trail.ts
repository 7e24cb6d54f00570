import { prefixEnd } from '@quorate/cluster/client';
import { type Audit, type AuditEntry, auditedKey } from '@quorate/cluster/core';
import { bytesFromBinary, reasonOf } from '@quorate/patterns/base';
import type { Run } from '../connection/transaction.ts';
import { ErrorReply, isPending } from '../resp/reply.ts';
import type { Login } from './login.ts';
import { requiredPermissions } from './permissions.ts';

const KEYS_MAX = 100;
/** Enough to contain the recorded keys. */
const ARGUMENTS_MAX = 1000;
/** The `rangeEnd` of a range that extends to the last key. */
const UNBOUNDED_END: Uint8Array = Uint8Array.of(0);

/** Records one client's writes and denied commands in the audit log. Values are never recorded. */
export class AuditTrail {
  readonly #audit: Audit;
  readonly #address: string;
  readonly #login: Login;

  constructor(audit: Audit, address: string, login: Login) {
    this.#audit = audit;
    this.#address = address;
    this.#login = login;
  }

  /** Runs a command, and records its outcome if it is a write. */
  run(command: string, args: readonly Uint8Array[], run: Run): ReturnType<Run> {
    if (!isWrite(command, args)) return run();
    const record = (reply: unknown): void =>
      this.#record(command, args, reply instanceof ErrorReply ? reply : undefined);
    const fail = (error: unknown): void => this.#record(command, args, error);
    try {
      const reply = run();
      if (isPending(reply)) reply.then(record, fail);
      else record(reply);
      return reply;
    } catch (error) {
      fail(error);
      throw error;
    }
  }

  refused(command: string, args: readonly Uint8Array[], denial: ErrorReply): void {
    this.#record(command, args, denial);
  }

  #record(command: string, args: readonly Uint8Array[], error: unknown): void {
    const keys = (requiredPermissions(command, args.slice(0, ARGUMENTS_MAX)) ?? [])
      .slice(0, KEYS_MAX)
      .map(({ name, isPrefix }) => {
        const key = bytesFromBinary(name);
        return isPrefix ? auditedKey(key, name === '' ? UNBOUNDED_END : prefixEnd(key)) : auditedKey(key);
      });
    const entry: AuditEntry = {
      ...{ protocol: 'redis', address: this.#address, user: this.#login.user, command: command.toLowerCase() },
      keys: keys.length > 0 ? keys : undefined,
      error: error === undefined ? undefined : reasonOf(error),
    };
    this.#audit(entry);
  }
}

/** `PUBLISH` needs write permission but changes no data. */
function isWrite(command: string, args: readonly Uint8Array[]): boolean {
  return (
    command !== 'PUBLISH' &&
    (requiredPermissions(command, args.slice(0, ARGUMENTS_MAX))?.some(({ access }) => access === 'write') ?? false)
  );
}
