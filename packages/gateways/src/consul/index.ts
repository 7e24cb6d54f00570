export type { ConsulApiOptions } from './consul-api.ts';
export { type ConsulGateway, type ConsulGatewayOptions, startConsulGateway } from './gateway.ts';
