export { type KvConnectGateway, type KvConnectGatewayOptions, startKvConnectGateway } from './gateway.ts';
