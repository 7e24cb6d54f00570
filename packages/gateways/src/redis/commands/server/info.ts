import type { GatewayContext } from '../../context.ts';
import type { CommandContext } from '../command.ts';
import { VERSION } from '../version.ts';

type Fields = Readonly<Record<string, string | number>>;

/** Whether the client may run that command. */
type IsAllowed = (command: string) => boolean;

/** Returns the requested sections, or all if none is named. Fields that the client may not read are omitted. */
export function infoOf({ gateway, login }: CommandContext, wanted: readonly string[]): string {
  const isAllowed: IsAllowed = (command) => login.checkCommand(command, []) === undefined;
  const isWanted = (section: string): boolean =>
    wanted.length === 0 ||
    wanted.some((name) => ['all', 'default', 'everything', section.toLowerCase()].includes(name));
  return Object.entries(SECTIONS)
    .filter(([section]) => isWanted(section))
    .map(([section, fields]) => `# ${section}\r\n${linesOf(fields(gateway, isAllowed))}`)
    .join('\r\n');
}

const linesOf = (fields: Fields): string =>
  Object.entries(fields)
    .map(([name, value]) => `${name}:${value}\r\n`)
    .join('');

const SECTIONS: Readonly<Record<string, (gateway: GatewayContext, isAllowed: IsAllowed) => Fields>> = {
  Server: ({ nowMs, startedMs, port, topology }) => ({
    redis_version: VERSION,
    redis_mode: 'standalone',
    os: process.platform,
    arch_bits: 64,
    process_id: process.pid,
    run_id: topology?.id ?? '',
    tcp_port: port,
    uptime_in_seconds: Math.floor((nowMs - startedMs) / 1000),
    uptime_in_days: Math.floor((nowMs - startedMs) / 86_400_000),
  }),
  Clients: ({ clients, blocked, connectionsMax }) => ({
    connected_clients: clients.size,
    maxclients: connectionsMax ?? 10_000,
    blocked_clients: blocked.size,
  }),
  Memory: ({ inputBytes, readAheadBytes }) => {
    const { heapUsed, external, rss } = process.memoryUsage();
    const used = heapUsed + external;
    return {
      used_memory: used,
      used_memory_human: `${(used / 2 ** 20).toFixed(2)}M`,
      used_memory_rss: rss,
      used_memory_peak: rss,
      mem_clients_normal: inputBytes + readAheadBytes,
      maxmemory: 0,
      maxmemory_policy: 'noeviction',
    };
  },
  Persistence: ({ node }) => ({
    loading: Number(node.isFilling),
    rdb_bgsave_in_progress: 0,
    rdb_last_bgsave_status: 'ok',
    aof_enabled: 0,
  }),
  Stats: ({ connections, refused, commands, channels }, isAllowed) => ({
    total_connections_received: connections,
    rejected_connections: refused,
    total_commands_processed: commands,
    ...(isAllowed('PUBSUB')
      ? { pubsub_channels: channels.names('channel').length, pubsub_patterns: channels.names('pattern').length }
      : {}),
  }),
  Replication: () => ({ role: 'master', connected_slaves: 0, master_repl_offset: 0 }),
  CPU: () => {
    const { user, system } = process.cpuUsage();
    return { used_cpu_sys: (system / 1e6).toFixed(6), used_cpu_user: (user / 1e6).toFixed(6) };
  },
  Cluster: ({ consistent }) => ({
    cluster_enabled: 0,
    consistent_prefixes: consistent?.prefixes.join(' ') ?? '',
  }),
  Keyspace: ({ keyspace, expiry }, isAllowed): Fields =>
    keyspace.size === 0 || !isAllowed('DBSIZE')
      ? {}
      : { db0: `keys=${keyspace.size},expires=${expiry.size},avg_ttl=0` },
};
