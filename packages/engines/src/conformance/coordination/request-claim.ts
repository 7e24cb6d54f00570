import type { Coordinator } from '../../coordinator.ts';
import type { Claim } from '../../features/once/claims.ts';
import { retentionFor } from '../../features/once/retention.ts';

/** Returns the stored result for `key`, or a claim to produce it, as the idempotency middleware does. */
export async function claimOf<Tx>(
  { backend, requestKeys }: Coordinator<Tx>,
  key: string,
  print: string,
  ttlMs?: number,
  keepMs?: number,
  replyIfUnfinished?: string,
): Promise<string | Claim> {
  return requestKeys.claim(
    { key, fingerprint: { print }, retention: retentionFor(backend, keepMs), replyIfUnfinished },
    ttlMs,
  );
}
