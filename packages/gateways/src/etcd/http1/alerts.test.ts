/** The metrics used by the alerts that are published with etcd (contrib/mixin). */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startCoreNode } from '@quorate/cluster/node';
import { createNodeEnv } from '@quorate/env/node';
import { GrpcClient, PUT } from '@quorate-private/bench/etcd-client';
import { expect, test } from 'vitest';
import { startEtcdGateway } from '../index.ts';
import { PutRequest } from '../messages/kv.ts';

const READ_BY_ALERTS: readonly string[] = [
  'etcd_disk_backend_commit_duration_seconds_bucket',
  'etcd_disk_wal_fsync_duration_seconds_bucket',
  'etcd_mvcc_db_total_size_in_bytes',
  'etcd_mvcc_db_total_size_in_use_in_bytes',
  'etcd_network_peer_round_trip_time_seconds_bucket',
  'etcd_network_peer_sent_failures_total',
  'etcd_server_has_leader',
  'etcd_server_leader_changes_seen_total',
  'etcd_server_proposals_failed_total',
  'etcd_server_quota_backend_bytes',
  'grpc_server_handled_total',
  'grpc_server_handling_seconds_bucket',
];

/** Metrics that do not apply to Quorate, with the reason. See also `docs/cluster/etcd-compatibility.md`. */
const WITHOUT_A_MEANING: Readonly<Record<string, string>> = {
  etcd_disk_backend_commit_duration_seconds_bucket: 'there is no backend database',
};

test('every applicable metric that etcd’s alerts use is served', async () => {
  const env = createNodeEnv({ log: { level: 'error' } });
  const directory = await mkdtemp(join(tmpdir(), 'quorate-alerts-'));
  const listen = { host: '127.0.0.1', port: 0 };
  const initialCluster = { n: '127.0.0.1:1' };
  const node = await startCoreNode(env, { name: 'n', dataDirectory: directory, listen, initialCluster });
  const gateway = await startEtcdGateway(node.core, { ...listen, log: env.log });
  try {
    await (await node.client()).close();
    const client = await GrpcClient.connect(gateway.address);
    await client.unary(PUT, { ...PutRequest.create(), key: Buffer.from('a') });
    client.close();
    const text = await (await fetch(`http://127.0.0.1:${gateway.address.port}/metrics`)).text();
    const isServed = (name: string): boolean => text.includes(`\n# TYPE ${name.replace(/_bucket$/, '')} `);
    expect(READ_BY_ALERTS.filter((name) => !isServed(name))).toEqual(Object.keys(WITHOUT_A_MEANING));
    expect(text).toMatch(/^etcd_disk_wal_fsync_duration_seconds_bucket\{le="\+Inf"\} [1-9]/m);
    expect(text).toMatch(
      /^grpc_server_handling_seconds_count\{grpc_type="unary",grpc_service="etcdserverpb\.KV",grpc_method="Put"\} 1$/m,
    );
  } finally {
    await gateway.close();
    await node.stop();
    env[Symbol.dispose]();
    await rm(directory, { recursive: true, force: true });
  }
});
