/** The entry point of the CRDT simulation's worker, bundled by `tools/lab/bundle-worker.js`. */
import { DataDriver } from './driver.ts';
import type { ToDataWorker } from './protocol.ts';

const driver = new DataDriver((message) => postMessage(message));
addEventListener('message', ({ data }: MessageEvent<ToDataWorker>) => driver.handle(data));
