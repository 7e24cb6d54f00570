/** How `quorate etcd` handles each flag of etcd 3.4 to 3.6. The explanations are shown to the user. */

/** How one flag is handled. `unless` lists values that request nothing, and are accepted silently. */
interface Fate {
  readonly kind: 'taken' | 'left out' | 'refused';
  readonly why: string;
  readonly unless: readonly string[];
}

const taken: Fate = { kind: 'taken', why: '', unless: [] };
/** A flag that can be ignored without affecting safety or data. */
const leftOut = (why: string, ...unless: string[]): Fate => ({ kind: 'left out', why, unless });
/** A flag that must be rejected, because the deployment may rely on a feature that Quorate lacks. */
const refused = (why: string, ...unless: string[]): Fate => ({ kind: 'refused', why, unless });

const DISCOVERY = refused('list the members in --initial-cluster instead', '');
const PROXY = refused('there is no proxy mode; give clients the addresses of several members', 'off', '');
/** Configuration files often list these flags with their defaults. They have no effect without their main flag. */
const OF_DISCOVERY = leftOut('discovery is not supported');
const OF_PROXY = leftOut('there is no proxy mode');
const WARNINGS = leftOut('slow requests are reported in the metrics');
const LOG_FILES = leftOut('logs go to standard output; rotate them externally', 'false');
const SOCKETS = leftOut('sockets use the default options of Node.js', 'false');
const TRACING = leftOut('distributed tracing is not supported', 'false');
const CHECKS = leftOut('files have checksums, and "etcdctl endpoint hashkv" compares members');
const COMPACTION = leftOut('compaction is batched automatically');
const ONE_CERTIFICATE = refused('a member uses one certificate as both server and client', '');
const KEPT = leftOut('storage files are managed automatically');
const OWN_CERTIFICATES = refused('create certificates with "quorate certs", and pass their files', 'false');
const REVOKED = refused('revocation lists are not checked; use a dedicated CA for this cluster', '');
const KEEPALIVE = leftOut('connections are always monitored with keep-alive probes');
const BATCHES = leftOut('writes are batched automatically');

export const ETCD_FLAGS: Readonly<Record<string, Fate>> = {
  name: taken,
  'data-dir': taken,
  'wal-dir': leftOut('the write-ahead log is stored in the data directory', ''),
  'snapshot-count': taken,
  'heartbeat-interval': taken,
  'election-timeout': taken,
  'initial-election-tick-advance': leftOut('a starting member always waits for a full election timeout'),
  'listen-peer-urls': taken,
  'listen-client-urls': taken,
  'max-snapshots': KEPT,
  'max-wals': KEPT,
  cors: taken,
  'quota-backend-bytes': taken,
  'backend-bbolt-freelist-type': KEPT,
  'backend-batch-interval': BATCHES,
  'backend-batch-limit': BATCHES,
  'max-txn-ops': taken,
  'max-request-bytes': taken,
  'grpc-keepalive-min-time': KEEPALIVE,
  'grpc-keepalive-interval': KEEPALIVE,
  'grpc-keepalive-timeout': KEEPALIVE,
  'initial-advertise-peer-urls': taken,
  'initial-cluster': taken,
  'initial-cluster-state': taken,
  'initial-cluster-token': taken,
  'advertise-client-urls': taken,
  discovery: DISCOVERY,
  'discovery-fallback': OF_DISCOVERY,
  'discovery-proxy': OF_DISCOVERY,
  'discovery-srv': DISCOVERY,
  'discovery-srv-name': OF_DISCOVERY,
  'strict-reconfig-check': leftOut('changes that could lose quorum are always rejected', 'true'),
  'pre-vote': leftOut('pre-vote is always enabled', 'true'),
  'auto-compaction-retention': taken,
  'auto-compaction-mode': taken,
  'enable-v2': refused('the etcd v2 API is not served; remove the flag if no client uses it', 'false'),
  'experimental-enable-v2v3': refused('the etcd v2 API is not served', ''),
  proxy: PROXY,
  'proxy-failure-wait': OF_PROXY,
  'proxy-refresh-interval': OF_PROXY,
  'proxy-dial-timeout': OF_PROXY,
  'proxy-write-timeout': OF_PROXY,
  'proxy-read-timeout': OF_PROXY,
  'cert-file': taken,
  'key-file': taken,
  'client-cert-auth': taken,
  'client-crl-file': REVOKED,
  'client-cert-allowed-hostname': refused(
    "a certificate's common name is treated as a user; grant roles to that user instead",
    '',
  ),
  'trusted-ca-file': taken,
  'auto-tls': OWN_CERTIFICATES,
  'peer-cert-file': taken,
  'peer-key-file': taken,
  'peer-client-cert-auth': taken,
  'peer-trusted-ca-file': taken,
  'peer-auto-tls': OWN_CERTIFICATES,
  'peer-cert-allowed-cn': taken,
  'peer-cert-allowed-hostname': taken,
  'peer-crl-file': REVOKED,
  'cipher-suites': refused('cipher suites are configured in Node.js (node --tls-cipher-list=…)', ''),
  'host-whitelist': leftOut('requests from other sites are rejected; list exceptions in --cors', '*', ''),
  'auth-token': refused('members sign tokens themselves, so only "simple" is accepted', 'simple', ''),
  'auth-token-ttl': leftOut('tokens are valid for five minutes', '300'),
  'bcrypt-cost': leftOut('the cost is always 10', '10'),
  logger: taken,
  'log-level': taken,
  'log-outputs': leftOut('logs go to standard output; redirect them from there', 'default', 'stdout', 'stderr'),
  'log-package-levels': leftOut('--log-level applies to all components'),
  debug: taken,
  'enable-pprof': leftOut('use the profiler of Node.js (node --cpu-prof)', 'false'),
  metrics: leftOut('there is only one set of metrics'),
  'listen-metrics-urls': taken,
  'enable-grpc-gateway': leftOut('the gateway is always enabled', 'true'),
  'force-new-cluster': refused('use "quorate recover" to create a new cluster from one member', 'false'),
  'unsafe-no-fsync': leftOut('every write is synced to disk before it is acknowledged', 'false'),
  'config-file': refused('pass its settings as flags or ETCD_* variables', ''),
  'experimental-watch-progress-notify-interval': taken,
  // Added in etcd 3.5 and later.
  'watch-progress-notify-interval': taken,
  'listen-client-http-urls': taken,
  'tls-min-version': taken,
  'tls-max-version': refused('TLS 1.3 is always offered', 'TLS1.3', ''),
  'client-cert-file': ONE_CERTIFICATE,
  'client-key-file': ONE_CERTIFICATE,
  'peer-client-cert-file': ONE_CERTIFICATE,
  'peer-client-key-file': ONE_CERTIFICATE,
  'self-signed-cert-validity': leftOut('certificates are read from files'),
  'log-format': taken,
  'enable-log-rotation': LOG_FILES,
  'log-rotation-config-json': LOG_FILES,
  'max-concurrent-streams': leftOut('the limit is always 10,000 streams per connection'),
  'socket-reuse-address': SOCKETS,
  'socket-reuse-port': SOCKETS,
  'raft-read-timeout': KEEPALIVE,
  'raft-write-timeout': KEEPALIVE,
  'v2-deprecation': leftOut('there is no etcd v2 data'),
  'feature-gates': leftOut('feature gates are specific to etcd', ''),
  'warning-apply-duration': WARNINGS,
  'warning-unary-request-duration': WARNINGS,
  'corrupt-check-time': CHECKS,
  'compact-hash-check-time': CHECKS,
  'compaction-batch-limit': COMPACTION,
  'compaction-sleep-interval': COMPACTION,
  'snapshot-catchup-entries': KEPT,
  'bootstrap-defrag-threshold-megabytes': KEPT,
  'downgrade-check-time': leftOut('members negotiate their formats automatically'),
  'max-learners': leftOut('several learners are always allowed'),
  'memory-mlock': leftOut('memory is not locked', 'false'),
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
