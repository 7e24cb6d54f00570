export { type ConsulOptions, consul } from '@quorate/engines/consul';
