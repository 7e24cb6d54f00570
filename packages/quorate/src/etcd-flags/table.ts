/** The flags of etcd 3.4 to 3.6, and what becomes of each. What it says here is said to whoever gives them. */

/** `unless`: values with which the flag asks for nothing. */
interface Fate {
  readonly kind: 'taken' | 'left out' | 'refused';
  readonly why: string;
  readonly unless: readonly string[];
}

const taken: Fate = { kind: 'taken', why: '', unless: [] };
/** Without it, all is as safe and as whole as with it. */
const leftOut = (why: string, ...unless: string[]): Fate => ({ kind: 'left out', why, unless });
/** Somebody relies on it. */
const refused = (why: string, ...unless: string[]): Fate => ({ kind: 'refused', why, unless });

const DISCOVERY = refused('members are named by --initial-cluster', '');
const PROXY = refused('there is no proxy: clients take the addresses of several members', 'off', '');
/** Files of settings name them with their defaults; they ask for nothing without the flag that they belong to. */
const OF_DISCOVERY = leftOut('there is no discovery');
const OF_PROXY = leftOut('there is no proxy');
const WARNINGS = leftOut('what is slow shows in the metrics');
const LOG_FILES = leftOut('the log goes to standard output: rotate it from there', 'false');
const SOCKETS = leftOut('sockets have the options of Node.js', 'false');
const TRACING = leftOut('there are no traces', 'false');
const CHECKS = leftOut('files have checksums, and "etcdctl endpoint hashkv" compares members');
const COMPACTION = leftOut('compaction goes on in slices by itself');
const ONE_CERTIFICATE = refused('a member shows one certificate, for servers and clients', '');
const KEPT = leftOut('files are kept for as long as they are needed');
const OWN_CERTIFICATES = refused('make certificates with "quorate certs", and name their files', 'false');
const REVOKED = refused('revoked certificates are not looked up: take an authority of its own for this cluster', '');
const KEEPALIVE = leftOut('connections are probed all the same');
const BATCHES = leftOut('writes are gathered by themselves');

export const ETCD_FLAGS: Readonly<Record<string, Fate>> = {
  name: taken,
  'data-dir': taken,
  'wal-dir': leftOut('the log is in the data directory, too', ''),
  'snapshot-count': taken,
  'heartbeat-interval': taken,
  'election-timeout': taken,
  'initial-election-tick-advance': leftOut('a member that starts is not in a hurry'),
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
  'strict-reconfig-check': leftOut('changes that could cost the majority are always refused', 'true'),
  'pre-vote': leftOut('members always ask before they stand for election', 'true'),
  'auto-compaction-retention': taken,
  'auto-compaction-mode': taken,
  'enable-v2': refused('the API of etcd 2 is not served: leave the flag out if nobody uses it', 'false'),
  'experimental-enable-v2v3': refused('the API of etcd 2 is not served', ''),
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
  'client-cert-allowed-hostname': refused('the common name of a certificate is a user: give that one roles', ''),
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
  'cipher-suites': refused('the ciphers are those of Node.js (node --tls-cipher-list=…)', ''),
  'host-whitelist': leftOut('pages of other sites are refused; --cors names exceptions', '*', ''),
  'auth-token': refused('tokens are signed by the members themselves: only "simple" has a meaning', 'simple', ''),
  'auth-token-ttl': leftOut('tokens last for five minutes', '300'),
  'bcrypt-cost': leftOut('it is 10', '10'),
  logger: taken,
  'log-level': taken,
  'log-outputs': leftOut('the log goes to standard output: lead it from there', 'default', 'stdout', 'stderr'),
  'log-package-levels': leftOut('--log-level is for all'),
  debug: taken,
  'enable-pprof': leftOut('profiles come from Node.js (node --cpu-prof)', 'false'),
  metrics: leftOut('there is one set of them'),
  'listen-metrics-urls': taken,
  'enable-grpc-gateway': leftOut('it is always there', 'true'),
  'force-new-cluster': refused('"quorate recover" begins a new cluster with what one member has', 'false'),
  'unsafe-no-fsync': leftOut('every write is on the disk before it is confirmed', 'false'),
  'config-file': refused('give its settings as flags, or as ETCD_… variables', ''),
  'experimental-watch-progress-notify-interval': taken,
  // From 3.5 on.
  'watch-progress-notify-interval': taken,
  'listen-client-http-urls': taken,
  'tls-min-version': taken,
  'tls-max-version': refused('TLS 1.3 is always offered', 'TLS1.3', ''),
  'client-cert-file': ONE_CERTIFICATE,
  'client-key-file': ONE_CERTIFICATE,
  'peer-client-cert-file': ONE_CERTIFICATE,
  'peer-client-key-file': ONE_CERTIFICATE,
  'self-signed-cert-validity': leftOut('certificates come from files'),
  'log-format': taken,
  'enable-log-rotation': LOG_FILES,
  'log-rotation-config-json': LOG_FILES,
  'max-concurrent-streams': leftOut('a connection has at most 10,000'),
  'socket-reuse-address': SOCKETS,
  'socket-reuse-port': SOCKETS,
  'raft-read-timeout': KEEPALIVE,
  'raft-write-timeout': KEEPALIVE,
  'v2-deprecation': leftOut('there are no data of etcd 2'),
  'feature-gates': leftOut('they are experiments of etcd’s', ''),
  'warning-apply-duration': WARNINGS,
  'warning-unary-request-duration': WARNINGS,
  'corrupt-check-time': CHECKS,
  'compact-hash-check-time': CHECKS,
  'compaction-batch-limit': COMPACTION,
  'compaction-sleep-interval': COMPACTION,
  'snapshot-catchup-entries': KEPT,
  'bootstrap-defrag-threshold-megabytes': KEPT,
  'downgrade-check-time': leftOut('members agree on their formats by themselves'),
  'max-learners': leftOut('several may learn at once'),
  'memory-mlock': leftOut('memory is not locked', 'false'),
  'enable-distributed-tracing': TRACING,
  'distributed-tracing-address': TRACING,
  'distributed-tracing-service-name': TRACING,
  'distributed-tracing-instance-id': TRACING,
  'distributed-tracing-sampling-rate': TRACING,
  'discovery-token': DISCOVERY,
  'discovery-endpoints': DISCOVERY,
};

/** Those that need no value. */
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
