export type { IoredisClient, NodeRedisClient, RedisClient } from './client.ts';
export { RedisBackend, RedisCoordinator, type RedisOptions, redis } from './redis.ts';
export type { IoredisSubscriber, NodeRedisSubscriber, RedisSubscriber } from './subscriber.ts';
