/** What the dashboard's cluster API uses of the gateways. */
export { INSTANCE_KEYS, prefixRange } from './discovery/keys.ts';
export { LiveCalls } from './http/etcd-calls.ts';
export { storesOf } from './http/health.ts';
export { Sites } from './http/sites.ts';
export { nodeStatus } from './http/status.ts';
export { queryOf } from './http/target.ts';
