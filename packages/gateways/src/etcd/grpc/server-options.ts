import type { CallCounts } from './call-counts.ts';
import type { CallContext, ConnectionCaller, Methods } from './method.ts';
import type { GrpcError } from './status.ts';

export interface GrpcServerOptions {
  readonly methods: Methods;
  /** The maximum size of a request message. */
  readonly messageMaxBytes: number;
  readonly concurrentStreamsMax: number;
  /** Converts a method's error into the status that the client receives. */
  readonly translateError: (error: unknown, context: CallContext) => GrpcError;
  /** Records completed calls for metrics. */
  readonly counts?: CallCounts;
  /** The client of this connection. */
  readonly caller?: ConnectionCaller;
  /** If set, every call fails with this error. */
  readonly refusal?: GrpcError;
  /** Called before each method. If it throws, the call fails with that error. */
  readonly admit?: (context: CallContext) => void;
  /**
   * Like `admit`, but for unary calls only. Receives the number and total size of this connection's requests in flight.
   */
  readonly admitMore?: (requests: number, bytes: number) => void;
}
