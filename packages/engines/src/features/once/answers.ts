/** What is kept of a request: its fingerprint and its answer. Judged by `IdempotencyKeys`, as everywhere. */
import { Instant } from '@quorate/patterns/base';
import { IdempotencyKeys } from '@quorate/patterns/transactions';
import type { StoredRecord } from '../../ports/backend.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

interface Kept {
  readonly print: string;
  readonly reply: string;
  /** The token of who has begun the work, and not ended it: `reply` counts once he has its lease no more. */
  readonly begunBy?: string | undefined;
}

/** An answer lives as long as its record, not as long as a clock of this process says. */
const NOW = Instant.of(0);

export const encodeAnswer = (print: string, reply: string, begunBy?: bigint): Uint8Array =>
  new TextEncoder().encode(JSON.stringify({ print, reply, begunBy: begunBy?.toString() } satisfies Kept));

const decode = ({ value }: StoredRecord): Kept => JSON.parse(new TextDecoder().decode(value)) as Kept;

export function begunBy(stored: StoredRecord | undefined): bigint | undefined {
  const token = stored && decode(stored).begunBy;
  return token === undefined ? undefined : BigInt(token);
}

/** The answer that `key` has already, or undefined when it is new. Throws `mismatch` when it came with another request. */
export function answerTo(key: string, fingerprint: string, stored: StoredRecord | undefined): string | undefined {
  const keys = new IdempotencyKeys<string>({ keysMax: 1 });
  if (stored !== undefined) {
    const { print, reply } = decode(stored);
    keys.load({ tickets: 1, entries: [{ kind: 'done', key, fingerprint: print, reply, at: NOW }] });
  }
  const verdict = keys.receive(key, fingerprint, NOW);
  if (verdict.kind === 'mismatch')
    throw new EngineError('mismatch', `${key} was used for another request: use a new key for each request`);
  return verdict.kind === 'replay' ? verdict.reply : undefined;
}
