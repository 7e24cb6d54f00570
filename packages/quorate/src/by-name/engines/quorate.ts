export { type KeyspaceOptions, type QuorateClient, type QuorateOptions, quorate } from '@quorate/engines/quorate';
