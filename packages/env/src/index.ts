export { type CertificateValidityReason, certificateValidityReason } from './certificate-validity.ts';
export type { Clock, EventLoop, Tasks, Timers } from './clock.ts';
export { ConnectionLimiter } from './connection-limiter.ts';
export { type Disk, DiskError, type DiskErrorCode, type DiskErrorReason, type File } from './disk.ts';
export { parseDuration } from './duration.ts';
export type { Env } from './env.ts';
export { Histogram } from './histogram.ts';
export type { Log, LogFields } from './log.ts';
export {
  type Address,
  type CallerIdentity,
  type Connection,
  type ConnectionHandler,
  DATAGRAM_MAX_BYTES,
  type DatagramSocket,
  FIRST_CLIENTS,
  type Listener,
  type Net,
  NetError,
  type NetErrorCode,
} from './net.ts';
export { networkOf } from './network.ts';
export { formatMetrics, histogramMetric, type Metric } from './prometheus.ts';
export type { Random, RandomStream } from './random.ts';
