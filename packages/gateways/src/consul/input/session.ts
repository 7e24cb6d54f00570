/** Translates the body of `session/create`. */
import type { Session } from '../sessions/records.ts';
import { badRequest, Fields, parseBody } from './fields.ts';

export interface RequestedSession extends Omit<Session, 'id'> {
  /** 0 without a TTL. */
  readonly ttlMs: number;
}

const KNOWN = ['Name', 'Node', 'TTL', 'Behavior', 'LockDelay', 'Checks', 'NodeChecks', 'ServiceChecks'] as const;
const TTL_MIN_MS = 1000;
const TTL_MAX_MS = 86_400_000;
const LOCK_DELAY_DEFAULT_MS = 15_000;
const LOCK_DELAY_MAX_MS = 60_000;
const CHECKS_MAX = 32;
const TEXT_LENGTH_MAX = 512;

/** `node` is empty if the client gave none. Throws `ApiError`. */
export function parseSession(body: Uint8Array): RequestedSession {
  const fields = new Fields(body.length === 0 ? {} : (parseBody(body) ?? {}), KNOWN, ['ID', 'Namespace', 'Partition']);
  const [name, ttl, behavior] = [fields.text('Name'), fields.text('TTL'), fields.text('Behavior') || 'release'];
  if (behavior !== 'release' && behavior !== 'delete') throw badRequest(`Invalid Behavior setting '${behavior}'`);
  const ttlMs = fields.durationMs('TTL');
  if (ttlMs !== 0 && (ttlMs < TTL_MIN_MS || ttlMs > TTL_MAX_MS))
    throw badRequest(`Invalid Session TTL '${ttl}', must be between [1s=24h0m0s]`);
  const namesNodeChecks = (fields.raw('Checks') ?? fields.raw('NodeChecks')) !== undefined;
  const nodeChecks = namesNodeChecks ? [...fields.list('Checks'), ...fields.list('NodeChecks')] : ['serfHealth'];
  const serviceChecks = fields.list('ServiceChecks').map((each) => new Fields(each, ['ID'], ['Namespace']).text('ID'));
  const texts = [name, ...nodeChecks, ...serviceChecks];
  if (
    texts.length > 1 + CHECKS_MAX ||
    !texts.every((each) => typeof each === 'string' && each.length <= TEXT_LENGTH_MAX)
  )
    throw badRequest(`a session has at most ${CHECKS_MAX} checks, and names of at most ${TEXT_LENGTH_MAX} characters`);
  const lockDelayMs = Math.min(lockDelayOf(fields), LOCK_DELAY_MAX_MS);
  return {
    name,
    node: fields.text('Node'),
    ttl,
    ttlMs,
    behavior,
    lockDelayMs,
    nodeChecks: nodeChecks as string[],
    serviceChecks,
  };
}

function lockDelayOf(fields: Fields<(typeof KNOWN)[number]>): number {
  const given = fields.raw('LockDelay');
  if (given === undefined) return LOCK_DELAY_DEFAULT_MS;
  // Consul reads a small number as seconds, and any other as nanoseconds.
  return typeof given === 'number' && given >= 0 && given < 1000 ? given * 1000 : fields.durationMs('LockDelay');
}
