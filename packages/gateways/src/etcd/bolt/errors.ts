/** An etcd database file is corrupt, truncated or in an unsupported format. */
export class BoltError extends Error {
  override readonly name = 'BoltError';
}

export const damaged = (page: number, what: string): BoltError => new BoltError(`damaged at page ${page}: ${what}`);
