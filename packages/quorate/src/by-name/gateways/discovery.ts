export * from '@quorate/gateways/discovery';
