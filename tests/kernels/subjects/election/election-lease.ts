import { Instant, type KernelSubject } from '@quorate/patterns/base';
import { LeaseElection, type LeaseElectionEffect, type LeaseElectionInput } from '@quorate/patterns/election';

/**
 * One candidate, and a store that sometimes grants the lease to a rival. The store may still hold a lease from the
 * candidate's previous run.
 */
export const leaseElection: KernelSubject<LeaseElectionInput, LeaseElectionEffect> = {
  open(random) {
    const kernel = new LeaseElection({ self: 'a', ttlMs: 10_000, marginMs: 1_000, renewMs: 3_000, retryMs: 2_000 });
    const store = { token: 1, until: random(20_000), holder: random(2) === 0 ? 'a' : 'b' };
    let stands = false;
    const lease = (now: number, ttlMs: number, holder: string): void => {
      store.token += 1;
      store.until = now + ttlMs;
      store.holder = holder;
    };
    return {
      kernel,
      move(now) {
        if (random(4) === 0 && now >= store.until) lease(now, random(10_000), 'b');
        if (stands && random(8) > 0) return undefined;
        stands = !stands;
        return { kind: stands ? 'stand' : 'resign' };
      },
      answer(effect, now) {
        switch (effect.kind) {
          case 'acquire':
            if (now < store.until)
              return [{ kind: 'refused', id: effect.id, holder: { leader: store.holder, token: store.token } }];
            lease(now, effect.ttlMs, 'a');
            return [{ kind: 'granted', id: effect.id, token: store.token }];
          case 'renew':
            if (now >= store.until || effect.token !== store.token) return [{ kind: 'refused', id: effect.id }];
            store.until = now + effect.ttlMs;
            return [{ kind: 'granted', id: effect.id, token: store.token }];
          case 'release':
            if (effect.token === store.token) store.until = now;
            return [];
          default:
            return [];
        }
      },
      broken(now) {
        const held = kernel.held(Instant.of(now));
        if (held === undefined)
          return kernel.known?.leader === 'a' ? 'the candidate is reported as leader but holds no lease' : undefined;
        if (held.token === store.token && now < store.until) return undefined;
        return `the candidate leads with token ${held.token} after the store granted token ${store.token} to ${store.holder}`;
      },
      unfinished: (now) =>
        stands && kernel.held(Instant.of(now)) === undefined ? 'the only candidate does not lead' : undefined,
    };
  },
};

/** Like `leaseElection`, but the store may take longer than `retryMs` to respond. */
export const slowStore: typeof leaseElection = { ...leaseElection, answerMs: 6_000 };
