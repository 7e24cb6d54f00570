export { idOf } from '../../protocol/id-of.ts';
export { NativeServer } from '../server/native-server.ts';
export { CoreService, QUOTA_BYTES_DEFAULT } from './core-service.ts';
export type { CoreServiceParts } from './core-service-parts.ts';
export { ServedMachine } from './served-machine.ts';
