export type GroupErrorCode =
  /** No leader could be reached within the time allowed. */
  | 'no-leader'
  | 'not-leader'
  /** The leader changed while the operation was in flight. It may have been applied, or may still be. */
  | 'leader-changed'
  | 'timed-out'
  | 'configuration-in-progress'
  | 'invalid-configuration'
  | 'transferring'
  | 'overloaded'
  | 'stopped';

const RETRYABLE: ReadonlySet<GroupErrorCode> = new Set([
  'no-leader',
  'not-leader',
  'leader-changed',
  'timed-out',
  'configuration-in-progress',
  'transferring',
  'overloaded',
]);

/** The error of a group's read barriers, configuration changes and leadership transfers. */
export class GroupError extends Error {
  override readonly name = 'GroupError';
  readonly code: GroupErrorCode;
  readonly retryable: boolean;
  /** Only a configuration change or a transfer can have an unknown outcome. */
  readonly outcome: 'not-applied' | 'unknown';
  constructor(code: GroupErrorCode, message: string, outcome: 'not-applied' | 'unknown' = 'not-applied') {
    super(message);
    this.code = code;
    this.retryable = RETRYABLE.has(code);
    this.outcome = outcome;
  }
}
