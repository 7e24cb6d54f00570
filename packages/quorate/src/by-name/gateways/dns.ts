export * from '@quorate/gateways/dns';
