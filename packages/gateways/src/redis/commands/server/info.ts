import type { Port } from '../../context.ts';
import type { Caller } from '../command.ts';
import { VERSION } from '../version.ts';

type Facts = Readonly<Record<string, string | number>>;

/** Whether the client may run that command. */
type May = (command: string) => boolean;

/** Those that are asked for by name; of none all. What a command would refuse to tell that client is left out. */
export function infoOf({ port, login }: Caller, wanted: readonly string[]): string {
  const may: May = (command) => login.objectionTo(command, []) === undefined;
  const isWanted = (section: string): boolean =>
    wanted.length === 0 ||
    wanted.some((name) => ['all', 'default', 'everything', section.toLowerCase()].includes(name));
  return Object.entries(SECTIONS)
    .filter(([section]) => isWanted(section))
    .map(([section, facts]) => `# ${section}\r\n${linesOf(facts(port, may))}`)
    .join('\r\n');
}

const linesOf = (facts: Facts): string =>
  Object.entries(facts)
    .map(([name, value]) => `${name}:${value}\r\n`)
    .join('');

const SECTIONS: Readonly<Record<string, (port: Port, may: May) => Facts>> = {
  Server: ({ nowMs, startedMs, port, neighbours }) => ({
    redis_version: VERSION,
    redis_mode: 'standalone',
    os: process.platform,
    arch_bits: 64,
    process_id: process.pid,
    run_id: neighbours?.id ?? '',
    tcp_port: port,
    uptime_in_seconds: Math.floor((nowMs - startedMs) / 1000),
    uptime_in_days: Math.floor((nowMs - startedMs) / 86_400_000),
  }),
  Clients: ({ clients, waiters, connectionsMax }) => ({
    connected_clients: clients.size,
    maxclients: connectionsMax ?? 10_000,
    blocked_clients: waiters.size,
  }),
  Memory: ({ heldBytes, aheadBytes }) => {
    const { heapUsed, external, rss } = process.memoryUsage();
    const used = heapUsed + external;
    return {
      used_memory: used,
      used_memory_human: `${(used / 2 ** 20).toFixed(2)}M`,
      used_memory_rss: rss,
      used_memory_peak: rss,
      mem_clients_normal: heldBytes + aheadBytes,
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
  Stats: ({ connections, refused, commands, channels }, may) => ({
    total_connections_received: connections,
    rejected_connections: refused,
    total_commands_processed: commands,
    ...(may('PUBSUB')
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
  Keyspace: ({ keyspace, expiry }, may): Facts =>
    keyspace.size === 0 || !may('DBSIZE') ? {} : { db0: `keys=${keyspace.size},expires=${expiry.size},avg_ttl=0` },
};
