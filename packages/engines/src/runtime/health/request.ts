export type PortName = 'leases' | 'records' | 'logs' | 'meters' | 'outboxes' | 'queues' | 'streams' | 'clock';

/** One request to a backend, as the health monitor's detectors see it. */
export interface Request {
  readonly port: PortName;
  readonly method: string;
  /** The method and the name that it concerns. A function, because most requests never need it. */
  key(): string;
}
