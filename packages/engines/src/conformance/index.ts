export { capabilityConformance, engineConformance } from './engine-conformance.ts';
export { PortLink } from './port-link.ts';
export { type SharingCase, type SharingClient, type SharingSubject, sharingConformance } from './sharing.ts';
export type { EngineCase, EngineClient, EngineSubject, Link, LinkMode } from './subject.ts';
export { TcpLink } from './tcp-link.ts';
