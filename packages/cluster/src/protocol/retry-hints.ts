/** Why a command on a node's Redis port failed, if it may succeed on retry. */
export type RetryReason = 'too-few-replicas' | 'outcome-unknown' | 'temporarily-unavailable' | 'no-leader';

/**
 * The phrases that mark an error message as transient.
 *
 * They are part of the wire format. The Redis port sends these errors as plain `ERR` replies. In every release, the
 * code that copies data from a Redis server looks for these phrases to decide whether to retry a write. Do not reword
 * them.
 */
export const RETRY_HINTS: Readonly<Record<RetryReason, string>> = {
  'too-few-replicas': 'processes have it',
  'outcome-unknown': 'outcome unknown',
  'temporarily-unavailable': 'try again',
  'no-leader': 'no leader',
};

const REASONS = Object.keys(RETRY_HINTS) as readonly RetryReason[];

/** Decodes an error reply from a node's Redis port. Returns `undefined` if it has none of the {@link RETRY_HINTS}. */
export function retryReason(reply: string): RetryReason | undefined {
  return REASONS.find((reason) => reply.includes(RETRY_HINTS[reason]));
}
