/** A difference between the behaviour of etcd and that of a Quorate node. */
export interface Difference {
  /** The index of the step. The final checks use the number of steps. */
  readonly step: number;
  /** The gRPC method path, or the name of another action. */
  readonly what: string;
  readonly as: string;
  readonly request: unknown;
  readonly etcd: unknown;
  readonly ours: unknown;
  /** Whether authentication was enabled. */
  readonly authEnabled: boolean;
}
