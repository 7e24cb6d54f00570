import { BrandedError } from '@quorate/patterns/base';

/** Whether a failed request took effect. `unknown` means that it may have been applied, or may still be. */
export type Outcome = 'not-applied' | 'applied' | 'unknown';

/**
 * The stable codes of {@link CoreError}. The manual's page on errors describes the common ones. These are the others:
 *
 * - `not-leader`: the request needs the leader. The client redirects automatically.
 * - `key-not-found`: `ignoreValue` or `ignoreLease` was used on a missing key, or a transaction has an empty operation.
 * - `value-provided`, `lease-provided`: a value or lease was combined with `ignoreValue` or `ignoreLease`.
 * - `lease-exists`: the lease ID is taken. Use ID 0 to let the cluster choose.
 * - `lease-ttl-too-large`: the TTL exceeds 9,000,000,000 seconds.
 * - `member-not-learner`: the member is already a voter.
 * - `bad-leader-transferee`: the target is not an up-to-date voter.
 * - `user-exists`, `role-exists`: the name is taken.
 * - `user-not-found`, `role-not-found`, `role-empty`: the name is unknown or empty.
 * - `role-not-granted`, `permission-not-granted`: the role, or the permission on exactly that range, was never granted.
 * - `no-root-user`, `no-root-role`: authentication needs a `root` user with the `root` role.
 * - `root-needed`: `root` and its role cannot be removed while authentication is enabled.
 * - `users-off`: authentication is disabled. The client continues without logging in.
 */
export type CoreErrorCode =
  | 'key-empty'
  | 'value-provided'
  | 'lease-provided'
  | 'key-not-found'
  | 'too-many-operations'
  | 'duplicate-key'
  | 'compacted'
  | 'future-revision'
  | 'no-space'
  | 'lease-not-found'
  | 'lease-exists'
  | 'lease-ttl-too-large'
  | 'request-too-large'
  | 'too-many-requests'
  | 'invalid-request'
  | 'session-expired'
  | 'no-leader'
  | 'leader-changed'
  | 'not-leader'
  | 'timed-out'
  | 'aborted'
  | 'stopped'
  | 'member-not-found'
  | 'member-exists'
  | 'member-not-learner'
  | 'learner-not-ready'
  | 'configuration-in-progress'
  | 'unhealthy-cluster'
  | 'bad-leader-transferee'
  | 'corrupt'
  | 'wrong-cluster'
  | 'wrong-protocol'
  | 'unavailable'
  | 'lease-lost'
  | 'not-trusted'
  | 'user-empty'
  | 'user-exists'
  | 'user-not-found'
  | 'role-empty'
  | 'role-exists'
  | 'role-not-found'
  | 'role-not-granted'
  | 'permission-not-granted'
  | 'permission-denied'
  | 'wrong-password'
  | 'invalid-token'
  | 'users-off'
  | 'no-root-user'
  | 'no-root-role'
  | 'root-needed';

/**
 * The error that every cluster operation fails with. Branch on `code`, `retryable` and `outcome`, not on the message.
 *
 * @example
 * try {
 *   await client.put('key', 'value');
 * } catch (error) {
 *   if (error instanceof CoreError && error.outcome === 'unknown') console.log('the write may have been applied');
 *   else throw error;
 * }
 */
export class CoreError extends BrandedError {
  /** @internal */
  static override readonly brand: string = 'quorate.CoreError';
  /** Always `CoreError`, also in subclasses. */
  override readonly name = 'CoreError';
  /** What went wrong. */
  readonly code: CoreErrorCode;
  /** Whether the same call may succeed later. Check `outcome` before retrying a write that is not idempotent. */
  readonly retryable: boolean;
  /** Whether the request took effect. */
  readonly outcome: Outcome;
  /** Creates an error. By default, `retryable` is false and `outcome` is `not-applied`. */
  constructor(
    code: CoreErrorCode,
    message: string,
    details: { retryable?: boolean; outcome?: Outcome; cause?: unknown } = {},
  ) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.code = code;
    this.retryable = details.retryable ?? false;
    this.outcome = details.outcome ?? 'not-applied';
  }
}

/** A read or watch needs a revision that has been compacted. Read the current state, and continue from its revision. */
export class CompactedError extends CoreError {
  /** @internal */
  static override readonly brand: string = 'quorate.CompactedError';
  /** The revision that was requested. */
  readonly requestedRevision: number;
  /** The oldest revision that is still available. */
  readonly compactRevision: number;
  /** Creates an error with the code `compacted`. */
  constructor(requestedRevision: number, compactRevision: number) {
    // The revisions are equal when a compaction is repeated.
    const already = requestedRevision === compactRevision ? ' already' : '';
    const message = `revision ${requestedRevision} has been compacted${already}: the first one available is ${compactRevision}`;
    super('compacted', message);
    this.requestedRevision = requestedRevision;
    this.compactRevision = compactRevision;
  }
}

/** Whether the error may go away with another leader, or with the same one a little later. */
export function isLeaderError({ code, retryable }: CoreError): boolean {
  switch (code) {
    case 'no-leader':
    case 'not-leader':
    case 'leader-changed':
      return true;
    case 'unavailable':
    case 'timed-out':
      return retryable;
    default:
      return false;
  }
}
