export * from '@quorate/cluster/ranges';
