export type StorageErrorCode =
  /** The directory belongs to another cluster or another node. */
  | 'foreign'
  /** The data was written by a newer release, or by one that is too old. */
  | 'version'
  /** Another process uses the directory. */
  | 'in-use'
  /** The data on disk is corrupt. */
  | 'damaged'
  /** The disk refused an operation. */
  | 'disk'
  | 'closed';

/** Storage cannot be opened or used. Never retryable: an operator must intervene. */
export class StorageError extends Error {
  override readonly name = 'StorageError';
  readonly code: StorageErrorCode;
  constructor(code: StorageErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
