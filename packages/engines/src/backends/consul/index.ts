export { ConsulBackend, type ConsulOptions, consul } from './consul.ts';
export { ConsulEngine } from './deprecated.ts';
