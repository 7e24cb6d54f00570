export * from '@quorate/gateways/consul';
