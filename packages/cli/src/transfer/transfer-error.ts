/** A transfer cannot start or continue. The message says why, and what to do. */
export class TransferError extends Error {
  override readonly name = 'TransferError';
}
