export type { InstanceCheck, InstanceStatus, ServiceInstance } from '@quorate/patterns/discovery';
export { type ListedInstance, listServices, type ServiceListing } from './registry/listing.ts';
