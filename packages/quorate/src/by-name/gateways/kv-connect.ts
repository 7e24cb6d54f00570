export * from '@quorate/gateways/kv-connect';
