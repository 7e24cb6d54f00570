export { ZooKeeperBackend, type ZooKeeperOptions, zookeeper } from './zookeeper.ts';
