export * from '@quorate/cluster/kv';
