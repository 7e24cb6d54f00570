/** Maps Consul's tokens to the cluster's users, and checks their permissions. */
import {
  auditedChange,
  type Core,
  CoreError,
  type CoreUsers,
  type Principal,
  type TxnRequest,
} from '@quorate/cluster/core';
import { reasonOf } from '@quorate/patterns/base';
import { type KeyRange, serviceKeys } from '../discovery/keys.ts';
import { ApiError, type ApiRequest, type Call, type Gateway } from './exchange.ts';

/** Returns the caller of a request. It may present `user:password` or a token of the cluster, or a certificate. */
export async function authenticate(
  { core, audit }: Gateway,
  request: ApiRequest,
): Promise<Pick<Call, 'core' | 'user'>> {
  const { users } = core;
  if (users === undefined) return { core, user: undefined };
  if (!users.enabled) return { core: users.as(undefined), user: undefined };
  const secret = secretOf(request);
  let who: Principal = request.credentials.certificate;
  try {
    if (secret !== undefined) who = await callerOf(users, secret, request.from);
  } catch (error) {
    // Without a colon, the secret is a token, which must not be logged.
    const user = /^([^:]*):/.exec(secret!)?.[1];
    audit?.({ protocol: 'consul', address: request.from, user, command: 'login', error: reasonOf(error) });
    throw error;
  }
  if (who === undefined) throw new ApiError(403, 'Permission denied: set the token to <user>:<password>');
  const own = users.as(who);
  // The name in a certificate may belong to no user.
  if (typeof who === 'string') await own.users?.show({ user: who });
  return { core: own, user: typeof who === 'string' ? who : who.name };
}

function secretOf({ credentials, query }: ApiRequest): string | undefined {
  const [, scheme = '', value] = /^(basic|bearer) +(.+)$/i.exec(credentials.authorization ?? '') ?? [];
  const authorization = scheme.toLowerCase() === 'basic' ? Buffer.from(value!, 'base64').toString() : value;
  return credentials.token || query.get('token') || authorization;
}

async function callerOf(users: CoreUsers, secret: string, from: string): Promise<Principal> {
  const colon = secret.indexOf(':');
  if (colon >= 0) return users.authenticate(secret.slice(0, colon), secret.slice(colon + 1), from);
  if (users.accepts?.(secret) === false) await users.catchUp?.();
  return users.callerOf(secret);
}

export function expectReadable(core: Core, keys: KeyRange): void {
  const denial = core.users?.objectionToReading(keys);
  if (denial !== undefined) throw denial;
}

export function expectWritable(core: Core, keys: KeyRange): void {
  const denial = core.users?.objectionToReading(keys) ?? core.users?.objectionToWriting?.(keys);
  if (denial !== undefined) throw denial;
}

/** Returns a test for the services that the caller may read. Throws if the caller's login is no longer valid. */
export function readableServices({ users }: Core): (service: string) => boolean {
  const denial = users?.objectionToReading(serviceKeys());
  if (denial === undefined) return () => true;
  if (denial.code !== 'permission-denied') throw denial;
  return (service) => users!.objectionToReading(serviceKeys(service)) === undefined;
}

/** Runs a transaction with the caller's permissions, and audits it. Resolves with whether its conditions held. */
export async function commit(
  { audit }: Gateway,
  { core, user, request }: Call,
  { compare, success }: Pick<TxnRequest, 'compare' | 'success'>,
): Promise<boolean> {
  const txn: TxnRequest = { kind: 'txn', compare, success, failure: [] };
  const entry = { protocol: 'consul', address: request.from, user, command: 'txn' } as const;
  try {
    const { succeeded, revision } = await core.write(txn);
    if (succeeded) audit?.({ ...entry, ...auditedChange(txn), revision });
    return succeeded;
  } catch (error) {
    if (error instanceof CoreError && error.outcome === 'unknown')
      audit?.({ ...entry, ...auditedChange(txn), error: error.message });
    throw error;
  }
}
