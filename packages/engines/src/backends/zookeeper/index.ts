export { ZooKeeperEngine } from './deprecated.ts';
export { ZooKeeperBackend, type ZooKeeperOptions, zookeeper } from './zookeeper.ts';
