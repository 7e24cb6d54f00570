export { type DnsGateway, type DnsGatewayOptions, startDnsGateway } from './gateway.ts';
export type { DnsResponderOptions } from './responder.ts';
