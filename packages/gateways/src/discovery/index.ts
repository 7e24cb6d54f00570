export type { ProbeDefinition } from './checks/check-definition.ts';
export { HealthChecks, type HealthChecksOptions } from './checks/health-checks.ts';
export { isNetwork, ProbePolicy, type ProbePolicyOptions, type ProbeTarget } from './checks/probe-policy.ts';
export { type CheckResult, type Probe, type Prober, resolveHost } from './checks/probes.ts';
export type { InstanceTable, RegistryEntry, Topic } from './instance-table.ts';
export { type DiscoveryEnv, type RegistryListener, RegistryView } from './registry-view.ts';
