import { nameOfSubject } from '../intercept.ts';

export type PortName = 'leases' | 'records' | 'logs' | 'meters' | 'outboxes' | 'queues' | 'streams' | 'clock';

/** One request to a backend, as the health monitor's detectors see it. */
export interface Request {
  readonly port: PortName;
  readonly method: string;
  /** The request's first argument. */
  readonly subject: unknown;
}

/** Equal for a request and its retries. */
export const keyOf = ({ method, subject }: Request): string => `${method} ${nameOfSubject(subject)}`;
