/**
 * The details of dead letters' errors. They are records beside the outbox, so they need no migration and work with
 * every store. A dead letter is valid without one, so no function here rejects.
 */
import type { OutboxMessage } from '../../ports/outbox-store.ts';
import { readEach } from '../../runtime/async/read-each.ts';
import { readRecords } from '../../runtime/async/read-records.ts';
import type { Context } from '../../runtime/context.ts';
import { type ErrorDetails, errorDetailsOf, parseErrorDetails } from '../../runtime/errors/error-details.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import { withTimeouts } from '../../runtime/intercept.ts';

type MessageId = Pick<OutboxMessage, 'id' | 'key'>;

const prefixOf = (outbox: string, key: string): string => `outbox-error/${fingerprintOf([outbox, key]).slice(0, 32)}/`;

const recordsOf = ({ env, backend }: Context<unknown>, timeoutMs?: number) =>
  withTimeouts(env, backend.records, timeoutMs);

export async function storeError(
  context: Context<unknown>,
  outbox: string,
  { id, key }: MessageId,
  error: unknown,
): Promise<void> {
  const [records, name] = [recordsOf(context), prefixOf(outbox, key) + id];
  try {
    const value = new TextEncoder().encode(context.values.seal(JSON.stringify(errorDetailsOf(error))));
    const { stored, revision } = await records.put(name, value, 0n);
    if (!stored) await records.put(name, value, revision);
  } catch {}
}

export async function withErrors<T extends MessageId>(
  context: Context<unknown>,
  outbox: string,
  letters: readonly T[],
  timeoutMs: number | undefined,
): Promise<readonly (T & { readonly errorDetails?: ErrorDetails })[]> {
  const keyOf = ({ id, key }: T): string => prefixOf(outbox, key) + id;
  try {
    const found = await readRecords(recordsOf(context, timeoutMs), letters.map(keyOf));
    return letters.map((letter) => {
      const stored = found.get(keyOf(letter));
      const errorDetails = stored && parseErrorDetails(context.values.inspect(new TextDecoder().decode(stored.value)));
      return { ...letter, ...(errorDetails && { errorDetails }) };
    });
  } catch {
    return letters;
  }
}

/**
 * Call this before unblocking `key`. It returns a function that deletes the details that existed then, and not those
 * of a message that has failed again meanwhile.
 */
export async function prepareToForget(
  context: Context<unknown>,
  outbox: string,
  key: string,
  timeoutMs: number,
): Promise<() => Promise<unknown>> {
  const records = recordsOf(context, timeoutMs);
  const found = await records.list(prefixOf(outbox, key)).catch(() => []);
  return () => readEach(found, ({ key, revision }) => records.put(key, undefined, revision)).catch(() => {});
}
