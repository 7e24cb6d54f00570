/** A small etcd client for the benchmarks and tests. It works with etcd and with Quorate. */
export * from './auth-methods.ts';
export * from './grpc-client.ts';
export * from './load-client.ts';
export * from './methods.ts';
