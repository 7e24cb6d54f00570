export { ConsulBackend, type ConsulOptions, consul } from './consul.ts';
