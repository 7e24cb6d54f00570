/** The description of a small register system for the model checker. */
import type { Hosting } from '../../host.fixture.ts';
import type { RegisterConfiguration } from '../configuration.ts';
import type { CollectionStep } from '../garbage-collection.ts';
import type { MembershipStep } from '../membership-change.ts';
import type { RegisterRules } from '../register-rules.ts';
import type { RegisterProposerRecord } from '../register-types.ts';
import type { Operation } from './history.fixture.ts';

interface Client {
  /** The client's operations, run in order. It moves to the next list after each crash of its proposer. */
  readonly lives: readonly (readonly Operation[])[];
  /** The highest round in which it may start a ballot. */
  readonly rounds: number;
  readonly disk?: Hosting;
  /** Operations of others that must have ended before it begins its first. */
  readonly waitsFor?: readonly string[];
}

export interface RegisterSystem {
  readonly acceptors: number;
  /** How many of the acceptors are initially members. Default: all. */
  readonly members?: number;
  readonly configuration?: RegisterConfiguration;
  readonly clients: readonly Client[];
  /** The register's initial value, stored on the first `holders` acceptors (by default, all members). */
  readonly initially?: string;
  readonly holders?: number;
  readonly oneRoundTrip?: boolean;
  readonly acceptorDisks?: readonly Hosting[];
  /** Collects the tombstone of this deletion. */
  readonly collects?: { readonly op: string; readonly sweeper?: number; readonly steps?: readonly CollectionStep[] };
  readonly membership?: { readonly steps: readonly MembershipStep[]; readonly waitsFor?: readonly string[] };
  readonly rules?: Partial<RegisterRules>;
  readonly recordFromDisk?: (record: RegisterProposerRecord, crashes: number) => RegisterProposerRecord;
  readonly statesMax?: number;
}
