/** How `quorate etcd` handles each flag of etcd 3.4 to 3.6. The explanations are shown to the user. */

/** How one flag is handled. `unless` lists values that request nothing, and are accepted silently. */
interface FlagHandling {
  readonly kind: 'supported' | 'ignored' | 'rejected';
  readonly why: string;
  readonly unless: readonly string[];
}

const supported: FlagHandling = { kind: 'supported', why: '', unless: [] };
/** A flag that can be ignored without affecting safety or data. */
const ignored = (why: string, ...unless: string[]): FlagHandling => ({ kind: 'ignored', why, unless });
/** A flag that must be rejected, because the deployment may rely on a feature that Quorate lacks. */
const rejected = (why: string, ...unless: string[]): FlagHandling => ({ kind: 'rejected', why, unless });

const DISCOVERY = rejected('list the members in --initial-cluster instead', '');
const PROXY = rejected('there is no proxy mode; give clients the addresses of several members', 'off', '');
/** Configuration files often list these flags with their defaults. They have no effect without their main flag. */
const OF_DISCOVERY = ignored('discovery is not supported');
const OF_PROXY = ignored('there is no proxy mode');
const WARNINGS = ignored('slow requests are reported in the metrics');
const LOG_FILES = ignored('logs go to standard output; rotate them externally', 'false');
const SOCKETS = ignored('sockets use the default options of Node.js', 'false');
const TRACING = ignored('distributed tracing is not supported', 'false');
const CHECKS = ignored('files have checksums, and "etcdctl endpoint hashkv" compares members');
const COMPACTION = ignored('compaction is batched automatically');
const ONE_CERTIFICATE = rejected('a member uses one certificate as both server and client', '');
const KEPT = ignored('storage files are managed automatically');
const OWN_CERTIFICATES = rejected('create certificates with "quorate certs", and pass their files', 'false');
const REVOKED = rejected('revocation lists are not checked; use a dedicated CA for this cluster', '');
const KEEPALIVE = ignored('connections are always monitored with keep-alive probes');
const BATCHES = ignored('writes are batched automatically');

export const ETCD_FLAGS: Readonly<Record<string, FlagHandling>> = {
  name: supported,
  'data-dir': supported,
  'wal-dir': ignored('the write-ahead log is stored in the data directory', ''),
  'snapshot-count': supported,
  'heartbeat-interval': supported,
  'election-timeout': supported,
  'initial-election-tick-advance': ignored('a starting member always waits for a full election timeout'),
  'listen-peer-urls': supported,
  'listen-client-urls': supported,
  'max-snapshots': KEPT,
  'max-wals': KEPT,
  cors: supported,
  'quota-backend-bytes': supported,
  'backend-bbolt-freelist-type': KEPT,
  'backend-batch-interval': BATCHES,
  'backend-batch-limit': BATCHES,
  'max-txn-ops': supported,
  'max-request-bytes': supported,
  'grpc-keepalive-min-time': KEEPALIVE,
  'grpc-keepalive-interval': KEEPALIVE,
  'grpc-keepalive-timeout': KEEPALIVE,
  'initial-advertise-peer-urls': supported,
  'initial-cluster': supported,
  'initial-cluster-state': supported,
  'initial-cluster-token': supported,
  'advertise-client-urls': supported,
  discovery: DISCOVERY,
  'discovery-fallback': OF_DISCOVERY,
  'discovery-proxy': OF_DISCOVERY,
  'discovery-srv': DISCOVERY,
  'discovery-srv-name': OF_DISCOVERY,
  'strict-reconfig-check': ignored('changes that could lose quorum are always rejected', 'true'),
  'pre-vote': ignored('pre-vote is always enabled', 'true'),
  'auto-compaction-retention': supported,
  'auto-compaction-mode': supported,
  'enable-v2': rejected('the etcd v2 API is not served; remove the flag if no client uses it', 'false'),
  'experimental-enable-v2v3': rejected('the etcd v2 API is not served', ''),
  proxy: PROXY,
  'proxy-failure-wait': OF_PROXY,
  'proxy-refresh-interval': OF_PROXY,
  'proxy-dial-timeout': OF_PROXY,
  'proxy-write-timeout': OF_PROXY,
  'proxy-read-timeout': OF_PROXY,
  'cert-file': supported,
  'key-file': supported,
  'client-cert-auth': supported,
  'client-crl-file': REVOKED,
  'client-cert-allowed-hostname': rejected(
    "a certificate's common name is treated as a user; grant roles to that user instead",
    '',
  ),
  'trusted-ca-file': supported,
  'auto-tls': OWN_CERTIFICATES,
  'peer-cert-file': supported,
  'peer-key-file': supported,
  'peer-client-cert-auth': supported,
  'peer-trusted-ca-file': supported,
  'peer-auto-tls': OWN_CERTIFICATES,
  'peer-cert-allowed-cn': supported,
  'peer-cert-allowed-hostname': supported,
  'peer-crl-file': REVOKED,
  'cipher-suites': rejected('cipher suites are configured in Node.js (node --tls-cipher-list=…)', ''),
  'host-whitelist': ignored('requests from other sites are rejected; list exceptions in --cors', '*', ''),
  'auth-token': rejected('members sign tokens themselves, so only "simple" is accepted', 'simple', ''),
  'auth-token-ttl': ignored('tokens are valid for five minutes', '300'),
  'bcrypt-cost': ignored('the cost is always 10', '10'),
  logger: supported,
  'log-level': supported,
  'log-outputs': ignored('logs go to standard output; redirect them from there', 'default', 'stdout', 'stderr'),
  'log-package-levels': ignored('--log-level applies to all components'),
  debug: supported,
  'enable-pprof': ignored('use the profiler of Node.js (node --cpu-prof)', 'false'),
  metrics: ignored('there is only one set of metrics'),
  'listen-metrics-urls': supported,
  'enable-grpc-gateway': ignored('the gateway is always enabled', 'true'),
  'force-new-cluster': rejected('use "quorate recover" to create a new cluster from one member', 'false'),
  'unsafe-no-fsync': ignored('every write is synced to disk before it is acknowledged', 'false'),
  'config-file': rejected('pass its settings as flags or ETCD_* variables', ''),
  'experimental-watch-progress-notify-interval': supported,
  // Added in etcd 3.5 and later.
  'watch-progress-notify-interval': supported,
  'listen-client-http-urls': supported,
  'tls-min-version': supported,
  'tls-max-version': rejected('TLS 1.3 is always offered', 'TLS1.3', ''),
  'client-cert-file': ONE_CERTIFICATE,
  'client-key-file': ONE_CERTIFICATE,
  'peer-client-cert-file': ONE_CERTIFICATE,
  'peer-client-key-file': ONE_CERTIFICATE,
  'self-signed-cert-validity': ignored('certificates are read from files'),
  'log-format': supported,
  'enable-log-rotation': LOG_FILES,
  'log-rotation-config-json': LOG_FILES,
  'max-concurrent-streams': ignored('the limit is always 10,000 streams per connection'),
  'socket-reuse-address': SOCKETS,
  'socket-reuse-port': SOCKETS,
  'raft-read-timeout': KEEPALIVE,
  'raft-write-timeout': KEEPALIVE,
  'v2-deprecation': ignored('there is no etcd v2 data'),
  'feature-gates': ignored('feature gates are specific to etcd', ''),
  'warning-apply-duration': WARNINGS,
  'warning-unary-request-duration': WARNINGS,
  'corrupt-check-time': CHECKS,
  'compact-hash-check-time': CHECKS,
  'compaction-batch-limit': COMPACTION,
  'compaction-sleep-interval': COMPACTION,
  'snapshot-catchup-entries': KEPT,
  'bootstrap-defrag-threshold-megabytes': KEPT,
  'downgrade-check-time': ignored('members negotiate their formats automatically'),
  'max-learners': ignored('several learners are always allowed'),
  'memory-mlock': ignored('memory is not locked', 'false'),
  'enable-distributed-tracing': TRACING,
  'distributed-tracing-address': TRACING,
  'distributed-tracing-service-name': TRACING,
  'distributed-tracing-instance-id': TRACING,
  'distributed-tracing-sampling-rate': TRACING,
  'discovery-token': DISCOVERY,
  'discovery-endpoints': DISCOVERY,
};

/** Boolean flags, which need no value. */
export const ETCD_SWITCHES: ReadonlySet<string> = new Set([
  'initial-election-tick-advance',
  'strict-reconfig-check',
  'pre-vote',
  'enable-v2',
  'client-cert-auth',
  'auto-tls',
  'peer-client-cert-auth',
  'peer-auto-tls',
  'debug',
  'enable-pprof',
  'enable-grpc-gateway',
  'force-new-cluster',
  'unsafe-no-fsync',
  'enable-log-rotation',
  'socket-reuse-address',
  'socket-reuse-port',
  'memory-mlock',
  'enable-distributed-tracing',
]);
