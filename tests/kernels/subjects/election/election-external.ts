import { Instant, type Kernel, type KernelSubject } from '@quorate/patterns/base';
import { ExternalLeader, type ExternalLeaderEffect, type ExternalLeaderInput } from '@quorate/patterns/election';

const SESSION_MS = 10_000;
const ASK_MS = 1_000;

/** The requests that the driver sends to the coordination service, in addition to the kernel's effects. */
type ServiceRequest = { readonly kind: 'keep-alive' | 'observe'; readonly session: number; readonly sentAt: Instant };
type Effect =
  | ServiceRequest
  | { readonly kind: 'campaign' | 'withdraw'; readonly session: number }
  | Exclude<ExternalLeaderEffect, { kind: 'campaign' | 'withdraw' }>;
/** `session` is the session that made the request to which this input responds. */
type Input = ExternalLeaderInput & { readonly session?: number };

/** The kernel with a driver that keeps its session alive and polls for the leader. */
class Candidate implements Kernel<Input, Effect> {
  readonly leader = new ExternalLeader({ self: 'a', sessionMs: SESSION_MS, marginMs: 1_000 });
  readonly #out: ExternalLeaderEffect[] = [];
  #session = 1;
  #askAt = Instant.of(0);

  get deadline(): Instant {
    return Instant.of(Math.min(this.#askAt, this.leader.deadline ?? this.#askAt));
  }

  step(input: Input, now: Instant, out: Effect[]): void {
    // Drop responses for an earlier session, as a real client would.
    if (input.session !== undefined && input.session !== this.#session) return;
    this.leader.step(input, now, this.#out);
    if (input.kind === 'session-expired') this.#session += 1;
    const session = this.#session;
    for (const effect of this.#out.splice(0))
      out.push('leadership' in effect ? effect : { kind: effect.kind, session });
    if (now < this.#askAt) return;
    this.#askAt = Instant.add(now, ASK_MS);
    out.push({ kind: 'keep-alive', session, sentAt: now }, { kind: 'observe', session, sentAt: now });
  }
}

/** A coordination service whose sessions expire without keep-alives. The candidate with the lowest token leads. */
export const externalLeader: KernelSubject<Input, Effect> = {
  calmMs: 60_000,
  open(random) {
    const kernel = new Candidate();
    const sessions = new Map<number, number>();
    let candidates: { member: string; session: number; token: number; until: number }[] = [];
    let token = 0;
    let stands = false;
    const leaderAt = (now: number): (typeof candidates)[number] | undefined => {
      candidates = candidates.filter(({ session, until }) => now < (sessions.get(session) ?? until));
      return candidates[0];
    };
    const enter = (member: string, session: number, until: number): number => {
      token += 1;
      candidates.push({ member, session, token, until });
      return token;
    };
    // A candidacy left over from this member's previous run.
    if (random(2) === 0) enter('a', 0, random(20_000));
    return {
      kernel,
      move(now) {
        if (random(8) === 0) enter('b', 0, now + random(20_000));
        if (stands && random(8) > 0) return undefined;
        stands = !stands;
        return { kind: stands ? 'stand' : 'resign' };
      },
      // Campaign and withdraw requests are never lost, because a real driver retries them.
      isLocal: ({ kind }) => kind !== 'keep-alive' && kind !== 'observe',
      answer(effect, now) {
        if (effect.kind === 'leader' || effect.kind === 'lost') return [];
        const { session } = effect;
        if (!sessions.has(session)) sessions.set(session, now + SESSION_MS);
        if (now >= sessions.get(session)!) return [{ kind: 'session-expired', session }];
        switch (effect.kind) {
          case 'keep-alive':
            sessions.set(session, now + SESSION_MS);
            return [{ kind: 'kept-alive', sentAt: effect.sentAt }];
          case 'observe': {
            const leader = leaderAt(now);
            return [
              {
                kind: 'observed',
                leader: leader && { member: leader.member, token: leader.token },
                sentAt: effect.sentAt,
              },
            ];
          }
          case 'campaign': {
            const own = candidates.find((candidate) => candidate.session === session);
            return [{ kind: 'entered', token: own?.token ?? enter('a', session, 0), session }];
          }
          case 'withdraw':
            candidates = candidates.filter((candidate) => candidate.session !== session);
            return [];
        }
      },
      broken(now) {
        const held = kernel.leader.held(Instant.of(now));
        const leader = leaderAt(now);
        if (held === undefined || leader?.token === held.token) return undefined;
        return `the member leads with token ${held.token} while ${leader?.member} leads with token ${leader?.token}`;
      },
      unfinished: (now) =>
        stands && kernel.leader.held(Instant.of(now)) === undefined ? 'the only candidate does not lead' : undefined,
    };
  },
};
