/** `/v1/session`. A session is a key, which is attached to a lease of the cluster if the session has a TTL. */
import { toBytes } from '@quorate/cluster/client';
import type { KeyValue } from '@quorate/cluster/core';
import { type KeyRange, prefixRange } from '../../discovery/keys.ts';
import { nodeOfMember } from '../../discovery/nodes.ts';
import { commit, expectWritable } from '../access.ts';
import { ApiError, type ApiResponse, type Call, type Gateway, json } from '../exchange.ts';
import { parseSession } from '../input/session.ts';
import { LISTED_KEYS_MAX, type RangeQueries } from '../queries/range-queries.ts';
import { ownNode } from '../registrar.ts';
import { isAbsent, putRecord, SESSIONS, sessionIn } from '../sessions/records.ts';
import { failedCheckOf, revoke, type SessionReaper } from '../sessions/session-reaper.ts';
import type { Routes } from './route.ts';
import { formatUuid } from './shapes.ts';

/** Consul ends a session after twice its TTL, and clients such as Patroni rely on that. */
const TTL_FACTOR = 2;
/** Several nodes can admit sessions at the same time, so this leaves room below the limit of a listing. */
const SESSIONS_MAX = LISTED_KEYS_MAX - 1000;

const keyOf = (id: string): KeyRange => ({ key: toBytes(SESSIONS + id) });

function sessionsJson(kvs: readonly KeyValue[], node?: string): unknown[] {
  return kvs.flatMap((kv) => {
    const session = sessionIn(kv);
    if (session === undefined || (node ?? session.node).toLowerCase() !== session.node.toLowerCase()) return [];
    const { id, name, lockDelayMs, behavior, ttl, nodeChecks, serviceChecks } = session;
    return {
      ...{ ID: id, Name: name, Node: session.node, LockDelay: Math.round(lockDelayMs * 1e6), Behavior: behavior },
      ...{ TTL: ttl, NodeChecks: nodeChecks },
      ServiceChecks: serviceChecks.length === 0 ? null : serviceChecks.map((ID) => ({ ID })),
      ...{ CreateIndex: kv.createRevision, ModifyIndex: kv.modRevision },
    };
  });
}

export function sessionRoutes(gateway: Gateway, queries: RangeQueries, reaper: SessionReaper): Routes {
  const { env, registry } = gateway;
  const random = env.random.stream('consul-sessions');

  const create = async (call: Call): Promise<ApiResponse> => {
    const { ttlMs, ...requested } = parseSession(call.request.body);
    const id = formatUuid(random.fill(new Uint8Array(16)).toHex());
    await registry.sync();
    expectWritable(call.core, keyOf(id));
    const session = { ...requested, id, node: requested.node || ownNode(gateway).name };
    if (!gateway.core.members.some((member) => nodeOfMember(member).name === session.node))
      throw new ApiError(500, 'Missing node registration');
    const failure = failedCheckOf(registry.table, session);
    if (failure !== undefined) throw new ApiError(500, failure);
    if (reaper.sessions >= SESSIONS_MAX) throw new ApiError(429, `there are ${SESSIONS_MAX} sessions already`);
    const ttlSeconds = Math.ceil((TTL_FACTOR * ttlMs) / 1000);
    const lease = ttlMs === 0 ? 0 : (await call.core.grantLease({ id: 0, ttlSeconds })).id;
    const txn = { compare: [isAbsent(SESSIONS + id)], success: [putRecord(SESSIONS + id, session, lease)] };
    if (!(await commit(gateway, call, txn))) throw new ApiError(409, 'the session id is in use: try again');
    return json({ ID: id });
  };

  const stored = async ({ core, name }: Call): Promise<KeyValue | undefined> => {
    const { kvs } = await core.range({ kind: 'range', ...keyOf(name) });
    expectWritable(core, keyOf(name));
    return kvs[0];
  };

  const renew = async (call: Call): Promise<ApiResponse> => {
    const kv = await stored(call);
    if (kv === undefined || (kv.lease !== 0 && (await call.core.keepAlive(kv.lease)).ttlSeconds === 0))
      throw new ApiError(404, `Session id '${call.name}' not found`);
    return json(sessionsJson([kv]));
  };

  const destroy = async (call: Call): Promise<ApiResponse> => {
    const kv = await stored(call);
    if (kv === undefined) return json(true);
    await commit(gateway, call, { compare: [], success: [{ kind: 'delete-range', key: kv.key }] });
    // The session has ended. If the release fails here, the reaper repeats it.
    await Promise.all([revoke(call.core, kv.lease), reaper.releaseLocksOf(call.name).catch(() => {})]);
    return json(true);
  };

  const read = async (call: Call, range: KeyRange, node?: string): Promise<ApiResponse> => {
    const { found, index } = await queries.read(call, range);
    return { ...json(sessionsJson(found.kvs, node)), index };
  };

  return {
    'session/create': { PUT: create },
    'session/renew/': { PUT: renew },
    'session/destroy/': { PUT: destroy },
    'session/info/': { GET: (call) => read(call, keyOf(call.name)) },
    'session/node/': { GET: (call) => read(call, prefixRange(SESSIONS), call.name) },
    'session/list': { GET: (call) => read(call, prefixRange(SESSIONS)) },
  };
}
