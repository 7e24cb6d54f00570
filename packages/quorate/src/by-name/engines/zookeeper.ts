export { type ZooKeeperOptions, zookeeper } from '@quorate/engines/zookeeper';
