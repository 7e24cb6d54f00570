import type { ByteReader } from '@quorate/patterns/base';
import type { Command } from '../../commands/table.ts';
import { CoreError } from '../../protocol/errors.ts';
import { Waiter } from '../../protocol/waiting-list.ts';
import type { Encoded, ServerLink } from '../connection/server-link.ts';

/**
 * What to do when it is unknown whether a request reached the server.
 *
 * - `session`: retry; the state machine detects duplicates.
 * - `harmless`: retry; the request is idempotent.
 * - `never`: reject with outcome `unknown`.
 */
export type RetryPolicy = 'session' | 'harmless' | 'never';

/** One request, from the call to its response, across all retries and servers. */
export class Call<T> extends Waiter<T> implements Encoded {
  readonly operation: number;
  readonly retryPolicy: RetryPolicy;
  readonly decode: (reader: ByteReader) => T | CoreError;
  /** The connection it is in flight on, or `undefined` while it waits to be sent. */
  link: ServerLink | undefined;
  chunk: Uint8Array | undefined;
  start = 0;
  end = 0;
  /** The only connection it may be sent on, or `undefined` if any will do. */
  only: ServerLink | undefined;
  /** Receives a response that arrives after the caller gave up, to free what the request allocated on the server. */
  late: ((value: unknown, link: ServerLink) => void) | undefined;
  answeredBy: ServerLink | undefined;
  /** Whether the server was allowed to forward the request to the leader. */
  forwarded = false;
  /** Whether an earlier attempt may have been applied. */
  inDoubt = false;
  /** For writes: the session id, the sequence number, and the command to encode again if the session expires. */
  session = 0;
  sequence = 0;
  command: Command | undefined;

  constructor(
    what: string,
    operation: number,
    retryPolicy: RetryPolicy,
    decode: (reader: ByteReader) => T | CoreError,
  ) {
    super(what);
    this.operation = operation;
    this.retryPolicy = retryPolicy;
    this.decode = decode;
  }

  override get awaited(): boolean {
    return this.link !== undefined;
  }

  /**
   * Rejects with an error about the latest attempt. The outcome becomes `unknown` if an earlier one may have been
   * applied.
   */
  refuse(error: CoreError): void {
    if (!this.inDoubt || error.outcome !== 'not-applied') return this.reject(error);
    const details = { retryable: error.retryable, outcome: 'unknown', cause: error } as const;
    this.reject(new CoreError(error.code, `${error.message} (an earlier attempt may have been applied)`, details));
  }
}
