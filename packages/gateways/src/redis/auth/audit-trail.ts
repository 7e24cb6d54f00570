import { prefixEnd } from '@quorate/cluster/client';
import { type Audit, type AuditEntry, auditedKey } from '@quorate/cluster/core';
import { bytesFromBinary, reasonOf } from '@quorate/patterns/base';
import type { Run } from '../connection/transaction.ts';
import { isPending, Refusal } from '../resp/reply.ts';
import type { Login } from './login.ts';
import { demandsOf } from './permissions.ts';

const KEYS_MAX = 100;
/** The end of a range that has none. */
const OPEN: Uint8Array = Uint8Array.of(0);

/** Tells an audit what one client changes, and what he is refused for who he is. Never values. */
export class Trail {
  readonly #audit: Audit;
  readonly #address: string;
  readonly #login: Login;

  constructor(audit: Audit, address: string, login: Login) {
    this.#audit = audit;
    this.#address = address;
    this.#login = login;
  }

  /** Runs a command. What comes of it is told if it can change anything. */
  run(command: string, args: readonly Uint8Array[], run: Run): ReturnType<Run> {
    if (!changes(command, args)) return run();
    const tell = (reply: unknown): void => this.#tell(command, args, reply instanceof Refusal ? reply : undefined);
    const fail = (error: unknown): void => this.#tell(command, args, error);
    try {
      const reply = run();
      if (isPending(reply)) reply.then(tell, fail);
      else tell(reply);
      return reply;
    } catch (error) {
      fail(error);
      throw error;
    }
  }

  refused(command: string, args: readonly Uint8Array[], objection: Refusal): void {
    this.#tell(command, args, objection);
  }

  #tell(command: string, args: readonly Uint8Array[], error: unknown): void {
    const keys = (demandsOf(command, args) ?? []).slice(0, KEYS_MAX).map(({ name, isPrefix }) => {
      const key = bytesFromBinary(name);
      return isPrefix ? auditedKey(key, name === '' ? OPEN : prefixEnd(key)) : auditedKey(key);
    });
    const entry: AuditEntry = {
      ...{ protocol: 'redis', address: this.#address, user: this.#login.user, command: command.toLowerCase() },
      keys: keys.length > 0 ? keys : undefined,
      error: error === undefined ? undefined : reasonOf(error),
    };
    this.#audit(entry);
  }
}

/** A message on a channel is heard, and changes nothing. */
function changes(command: string, args: readonly Uint8Array[]): boolean {
  return command !== 'PUBLISH' && (demandsOf(command, args)?.some(({ access }) => access === 'write') ?? false);
}
