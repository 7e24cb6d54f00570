import { PendingSet } from '../../runtime/async/pending-set.ts';
import type { Claim } from './claims.ts';

/** Requests whose handler is at work, or about to be. Their server does not know of those whose client has left. */
export class OpenClaims extends PendingSet<Promise<unknown>> {
  /** The same, counted until its work has ended. */
  async follow(claiming: Promise<string | Claim>): Promise<string | Claim> {
    const end = (): boolean => this.delete(claiming);
    this.add(claiming);
    claiming.then((claim) => typeof claim === 'string' && end(), end);
    const claim = await claiming;
    if (typeof claim === 'string') return claim;
    return {
      keep: (reply, instead) => claim.keep(reply, instead).finally(end),
      drop: (error) => claim.drop(error).finally(end),
    };
  }
}
