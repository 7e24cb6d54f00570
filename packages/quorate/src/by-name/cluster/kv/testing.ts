export * from '@quorate/cluster/kv/testing';
