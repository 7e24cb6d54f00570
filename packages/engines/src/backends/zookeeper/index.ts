export * from './zookeeper.ts';
