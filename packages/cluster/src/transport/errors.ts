export type TransportErrorCode =
  /** There is currently no connection to that node. */
  | 'unreachable'
  /** A limit on queued bytes or pending requests has been reached. */
  | 'overloaded'
  | 'timed-out'
  | 'connection-lost'
  /** The peer has no handler for the channel, because it runs another release or is still starting. */
  | 'no-handler'
  | 'stopped';

const OUTCOMES: Readonly<Record<TransportErrorCode, 'not-applied' | 'unknown'>> = {
  unreachable: 'not-applied',
  overloaded: 'not-applied',
  'timed-out': 'unknown',
  'connection-lost': 'unknown',
  'no-handler': 'not-applied',
  stopped: 'not-applied',
};

/** The error of a request to another node. All codes but `stopped` are retryable, if the outcome allows it. */
export class TransportError extends Error {
  override readonly name = 'TransportError';
  readonly code: TransportErrorCode;
  readonly retryable: boolean;
  readonly outcome: 'not-applied' | 'unknown';
  constructor(code: TransportErrorCode, message: string) {
    super(message);
    this.code = code;
    this.retryable = code !== 'stopped';
    this.outcome = OUTCOMES[code];
  }
}
